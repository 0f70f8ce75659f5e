package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/load"
)

// Who selects users of a cohort.
type Who uint8

// Senders and recipients are the two sides of a OneWay cohort. UpToFirst is the cohort's first
// user and all earlier cohorts. The probes belong to no cohort.
const (
	Everybody Who = iota
	Senders
	Recipients
	UpToFirst
	NoUsers
)

// span of a cohort's users at a worker.
func (w *World) span(worker, group int, who Who) load.Span {
	s := w.spans[worker][group]
	half := (s.To - s.From) / 2
	switch who {
	case Senders:
		s.To = s.From + half
	case Recipients:
		s.From += half
	case UpToFirst:
		s = load.Span{To: s.From + 1}
	case NoUsers:
		s = load.Span{From: 1, To: 1} // to 0 would be to the end
	}
	return s
}

// poll is the interval between status requests to the workers. Measurements use the workers' own
// timestamps.
const poll = 50 * time.Millisecond

// Connect connects a cohort's devices and waits until all are drained. It returns the time from the
// first dial to the last drained frame.
func (w *World) Connect(ctx context.Context, group int, who Who) (time.Duration, error) {
	if err := w.begin(ctx, group, who); err != nil {
		return 0, err
	}
	st, err := w.wait(ctx, "connect", backlogTimeout, func(s load.Status) bool { return s.Live == s.Wanted })
	if err != nil {
		return 0, err
	}
	w.rate = st.SendsPerSecond
	took := time.Duration(st.LastDrained - st.FirstDial)
	w.env.Printf("%d connected in %.2f s, %d retries", st.Live, took.Seconds(), st.Retries)
	return took, nil
}

// begin orders the connections without waiting for them.
func (w *World) begin(ctx context.Context, group int, who Who) error {
	_, err := w.fleet.Each(ctx, func(i int) load.Order {
		return load.Order{Connect: &load.Connect{
			Span: w.span(i, group, who), AtOnce: max(1, w.env.AtOnce/len(w.fleet)),
		}}
	})
	return err
}

// Cut closes a cohort's connections at once.
func (w *World) Cut(ctx context.Context, group int, who Who) error {
	_, err := w.fleet.Each(ctx, func(i int) load.Order { return load.Order{Cut: &load.Cut{Span: w.span(i, group, who)}} })
	return err
}

// status returns that of all workers. A device that has given up is an error.
func (w *World) status(ctx context.Context) (load.Status, error) {
	st, err := w.fleet.Status(ctx)
	if err == nil && st.Fatal != "" {
		err = errors.New(st.Fatal)
	}
	return st, err
}

// shutOutAfter is how long devices may try to connect while none gets in and nothing arrives.
const shutOutAfter = load.ReturnWithin + 5*time.Second

// wait polls the workers until the condition holds.
func (w *World) wait(ctx context.Context, what string, timeout time.Duration, so func(load.Status) bool) (load.Status, error) {
	w.env.timeline.enter(w, what, false)
	began := time.Now()
	for progressed := began.UnixNano(); ; {
		st, err := w.status(ctx)
		if err != nil || so(st) {
			return st, err
		}

		if progressed = max(progressed, st.LastDrained, st.LastDelivered); st.Live >= st.Wanted {
			progressed = st.Now
		}
		if st.Now-progressed > int64(shutOutAfter) {
			return st, fmt.Errorf("%s: %d of %d devices cannot connect: %s", what, st.Wanted-st.Live, st.Wanted, st.Failure)
		}
		if time.Since(began) > timeout {
			return st, fmt.Errorf("%s: not done within %v; %d of %d connected, %d messages outstanding; %s",
				what, timeout, st.Live, st.Wanted, st.Open, strings.Join(st.Problems, "; "))
		}
		if err := pass(ctx, poll); err != nil {
			return st, err
		}
	}
}
