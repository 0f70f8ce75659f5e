package scenario

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
)

// checkCold invalidates a result if a phase had fewer activations than recipients.
func checkCold(r *report.Result, p report.Phase, recipients int) {
	if p.Activations < float64(recipients) {
		r.Invalidate("%s: %.0f activations for %d recipients: some were not hibernating", p.Name, p.Activations, recipients)
	}
}

// coolTimeout allows for two checkpoints of a node with default settings.
const coolTimeout = 3 * time.Minute

// cool waits until no actor is active and a checkpoint has moved every row to the store.
func (w *World) cool(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, coolTimeout)
	defer cancel()
	w.env.Printf("waiting for hibernation and a checkpoint")
	first, err := w.env.Node.Metrics(ctx)
	for m := first; err == nil; m, err = w.env.Node.Metrics(ctx) {
		// The node sets the overlay's gauge only at checkpoints, so an earlier value proves nothing.
		if m[metricLive] == 0 && m[metricCheckpoints] > first[metricCheckpoints] && m[metricOverlay] == 0 {
			return nil
		}
		if err = pass(ctx, time.Second/4); err != nil {
			break
		}
	}
	return fmt.Errorf("scenario: wait for hibernation and a checkpoint, which needs an otherwise idle node: %w", err)
}

// roundTail is how long a round goes on after its last ack is due, for the work that the ack causes.
const roundTail = 250 * time.Millisecond

// roundSpec is a drive with a Limit, and what it causes.
type roundSpec struct {
	name     string
	cohort   int
	drive    load.Drive
	messages int           // in all
	online   int           // connected recipients of each message
	ackDelay time.Duration // how long after the last answer or delivery the last ack is due
}

func lastArrival(s load.Status) int64 { return max(s.LastAnswered, s.LastDelivered) }

// quiet reports whether nothing has arrived for long enough that the acks, which wait ackDelay, have had their time.
func quiet(s load.Status, ackDelay time.Duration) bool {
	return s.Now-lastArrival(s) > int64(ackDelay+roundTail)
}

// over reports whether every answer and delivery has come since was, and the acks have had their time.
func (r roundSpec) over(was, s load.Status) bool {
	accepted := Accepted.of(was, s)
	return accepted+s.Tally.Refused-was.Tally.Refused >= uint64(r.messages) &&
		Delivered.of(was, s) >= accepted*uint64(r.online) &&
		quiet(s, r.ackDelay)
}

// round measures a round, with its acks.
func (w *World) round(ctx context.Context, r roundSpec) (report.Phase, error) {
	if err := w.env.Side.meet(ctx); err != nil {
		return report.Phase{}, err
	}
	was, err := w.fleet.Status(ctx)
	if err != nil {
		return report.Phase{}, err
	}
	p, err := w.Do(ctx, Task{
		Name: r.name, Start: w.drive(r.cohort, r.drive),
		Done: func(s load.Status) bool { return r.over(was, s) },
		Took: func(s load.Status) (int64, int64) { return s.Driven, lastArrival(s) },
	})
	return p, errors.Join(err, w.halt(ctx))
}
