package observer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// holdBack is how long an event waits for earlier ones from other nodes.
const holdBack = 2 * limits.TraceEvery

// report is what one node adds to a trace.
type report struct {
	node   uint16
	events []observe.Event
	last   bool
	err    error // why it is the last, if the period has not ended
}

// Trace gives emit the events of a user's messages on all nodes, by their time. The first is
// Started, once every node traces or has failed. The last is Ended, unless Trace fails.
func (o *Observer) Trace(ctx context.Context, user string, period time.Duration, emit func([]observe.Event) error) error {
	// A shard without a leader is no obstacle: the trace shows the refusals.
	if _, err := o.Show(ctx, user); errors.Is(err, observe.ErrNoActor) || errors.Is(err, errNoCluster) {
		return err
	}

	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	members := o.cfg.View().Members
	reports := make(chan report)
	for _, m := range members {
		following.Go(func() { o.follow(ctx, m, user, period, reports) })
	}

	merged := merger{user: user, nodes: len(members), heard: map[uint16]bool{}}
	for !merged.ended() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-o.serving.Done():
			return errStopping
		case r := <-reports:
			if errors.Is(r.err, observe.ErrBusy) { // only this node's error keeps its type
				return r.err
			}
			merged.add(r, time.Now().UTC())
		}
		if due := merged.takeDue(time.Now().UTC()); len(due) > 0 {
			if err := emit(due); err != nil {
				return err
			}
		}
	}
	return nil
}

// follow passes on one node's events. While nobody takes them, that node drops and counts further ones.
func (o *Observer) follow(ctx context.Context, m control.Member, user string, period time.Duration, reports chan<- report) {
	pass := func(r report) error {
		select {
		case reports <- r:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	err := o.sourceOf(m).Trace(ctx, user, period, func(events []observe.Event) error {
		return pass(report{node: m.Number, events: events})
	})
	_ = pass(report{node: m.Number, last: true, err: err}) // it fails only after the trace has ended
}

// merger makes one trace of the nodes' reports.
type merger struct {
	user     string
	nodes    int
	heard    map[uint16]bool
	finished int // nodes
	started  bool
	held     []heldEvent
	dropped  int
}

type heldEvent struct {
	observe.Event
	until time.Time
}

func (m *merger) ended() bool { return m.finished == m.nodes }

func (m *merger) add(r report, now time.Time) {
	m.heard[r.node] = true
	if r.last {
		m.finished++
	}
	if r.err != nil {
		r.events = []observe.Event{{Time: now, What: observe.Unanswered, Reason: explain(r.err)}}
	}

	for _, e := range r.events {
		e.Node = r.node
		m.dropped += e.Lines
		age := max(0, now.Sub(e.Time)) // a clock that is ahead must not make events pile up
		m.held = append(m.held, heldEvent{e, now.Add(holdBack - age)})
	}
}

func (m *merger) takeDue(now time.Time) (due []observe.Event) {
	if len(m.heard) < m.nodes {
		return nil
	}

	m.held = slices.DeleteFunc(m.held, func(h heldEvent) bool {
		isDue := m.ended() || !h.until.After(now)
		if isDue {
			due = append(due, h.Event)
		}
		return isDue
	})
	slices.SortStableFunc(due, func(a, b observe.Event) int { return a.Time.Compare(b.Time) })

	if !m.started {
		m.started = true
		due = slices.Insert(due, 0, observe.Event{Time: now, What: observe.Started, User: m.user})
	}
	if m.ended() {
		due = append(due, observe.Event{Time: now, What: observe.Ended, Lines: m.dropped})
	}
	return due
}
