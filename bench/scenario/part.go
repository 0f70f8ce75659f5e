package scenario

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/report"
)

// Divisible is a scenario that can be split among several generators. There is no coordinator. To stay synchronized,
// each generator either follows a schedule that begins at --start-at, or watches the servers' metrics.
type Divisible interface {
	// Divide reduces the scenario's sizes and rates to the given part's share. The scenario must already be validated.
	Divide(report.Part)
}

const (
	// lateMax is how late a part may begin a phase.
	lateMax = time.Second
	// partGap is the pause after a phase, which lets all parts finish that phase.
	partGap = 3 * time.Second
	// readByFirstPart is the explanation that every part except part 1 gives for its missing server metrics.
	readByFirstPart = "only part 1 reads them"
	// othersWithin limits the wait for the sessions of the other parts.
	othersWithin = time.Hour
)

// parts returns the number of generators in the run.
func (e *Env) parts() int {
	if e.Part == nil {
		return 1
	}
	return e.Part.Of
}

// generatorName returns this generator's name in a bottleneck report.
func (e *Env) generatorName() string {
	if e.Part == nil {
		return "load generator"
	}
	return "load generator of " + e.Part.String()
}

// CheckStart returns an error, and marks the part as late, if the common start has passed.
func CheckStart(part *report.Part) error {
	if part == nil || time.Since(part.StartAt) <= lateMax {
		return nil
	}
	part.LateSeconds = time.Since(part.StartAt).Seconds()
	return fmt.Errorf("%s is late: it was ready %.0f s after --start-at; pass a later --start-at to all parts", part, part.LateSeconds)
}

// awaitTurn waits for the scheduled start of the next phase. A run with a single generator does not wait.
func (e *Env) awaitTurn(ctx context.Context, name string, lasts time.Duration) error {
	if e.Part == nil {
		return nil
	}
	due := cmp.Or(e.nextTurn, e.Part.StartAt)
	if e.nextTurn.IsZero() {
		if err := CheckStart(e.Part); err != nil {
			return err
		}
		e.Printf("%s is ready, and starts in %.0f s", e.Part, max(0, time.Until(due).Seconds()))
	}
	e.nextTurn = due.Add(lasts + partGap)
	err := pass(ctx, time.Until(due))
	if late := time.Since(due); late > lateMax {
		e.result.Invalidate("%s: the generator began %.0f s late, so the parts did not load the servers together", name, late.Seconds())
	}
	return err
}

// turnIsOver reports whether a part must stop waiting for messages, to begin the next phase on time.
func (e *Env) turnIsOver() bool { return e.Part != nil && time.Until(e.nextTurn) < lateMax/2 }

// checkSeesAllParts returns an error if this part cannot read the metrics of every node. A part needs those metrics to
// count the other parts' sessions.
func (e *Env) checkSeesAllParts() error {
	if e.Part != nil && e.Node.Uncovered != "" {
		return fmt.Errorf("each part needs the session count of every node to wait for the other parts, but %s", e.Node.Uncovered)
	}
	return nil
}

// awaitAllParts waits until the sessions of all parts are connected. It then pauses, so that the other parts have time
// to see the full session count too.
func (e *Env) awaitAllParts(ctx context.Context, sessions int) error {
	if e.Part == nil {
		return nil
	}
	began, progressed, progress := time.Now(), time.Now(), 0.0
	for {
		m, err := e.Node.Metrics(ctx)
		if err != nil {
			return err
		}
		connected := int(m[metricConnections]) - probes*e.Part.Of
		if connected >= sessions {
			return pass(ctx, partGap)
		}
		// Actor activations count as progress too, because another part may still be creating its users.
		if now := m[metricConnections] + m[metricActivations]; now > progress {
			progressed, progress = time.Now(), now
		}
		if time.Since(progressed) > shutOutAfter || time.Since(began) > othersWithin {
			return fmt.Errorf("the nodes have only %d of %d sessions, so another part is missing or has failed", max(0, connected), sessions)
		}
		if err := pass(ctx, time.Second/2); err != nil {
			return err
		}
	}
}

// sessions is the number of sessions in the idle and storm scenarios, whose users come in pairs.
type sessions struct {
	Sessions int
	all      int // the total over all parts, set by Divide
}

// Divide reduces Sessions to the part's share, without splitting a pair of users.
func (s *sessions) Divide(part report.Part) {
	s.all, s.Sessions = s.Sessions, 2*part.Share(s.Sessions/2)
}

func (s *sessions) total() int { return cmp.Or(s.all, s.Sessions) }
