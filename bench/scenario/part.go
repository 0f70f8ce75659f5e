package scenario

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/report"
)

// Divisible is a scenario of which several generators can each run a part. No coordinator paces them:
// each follows a timetable that begins at the common start, or watches the servers' metrics.
type Divisible interface {
	// Divide reduces valid parameters to the part's share.
	Divide(report.Part)
}

const (
	// lateMax is how long after its time a part may begin a phase.
	lateMax = time.Second
	// partGap is the pause after a phase, in which all parts finish it.
	partGap = 3 * time.Second
	// readByFirstPart is why the other parts have no figures of the servers.
	readByFirstPart = "only part 1 reads them"
	// othersWithin bounds the wait for the sessions of the other parts.
	othersWithin = time.Hour
)

// parts returns the number of generators in the run.
func (e *Env) parts() int {
	if e.Part == nil {
		return 1
	}
	return e.Part.Of
}

// generatorName names this generator in a bottleneck.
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

// awaitTurn waits until the timetable begins the next phase. A whole run does not wait.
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

// checkSeesAllParts refuses a part that could not count the other parts' sessions.
func (e *Env) checkSeesAllParts() error {
	if e.Part != nil && e.Node.Uncovered != "" {
		return fmt.Errorf("each part needs the session count of every node to wait for the other parts, but %s", e.Node.Uncovered)
	}
	return nil
}

// awaitAllParts waits until the nodes hold the sessions of all parts, and then until each part has seen that.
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
		if now := m[metricConnections] + m[metricActivations]; now > progress { // a part may still be making its users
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

// sessions is the size of idle and storm, whose users come in pairs.
type sessions struct {
	Sessions int
	all      int // of all parts, after Divide
}

// Divide keeps the part's share of the pairs.
func (s *sessions) Divide(part report.Part) {
	s.all, s.Sessions = s.Sessions, 2*part.Share(s.Sessions/2)
}

func (s *sessions) total() int { return cmp.Or(s.all, s.Sessions) }
