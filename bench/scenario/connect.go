package scenario

import (
	"context"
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

// Return is the policy for a connection that ends unexpectedly.
type Return bool

// The policies for a lost connection.
const (
	StayAway Return = false
	ComeBack Return = true
)

// Connect connects a cohort's devices and waits until all are drained. It returns the time from the
// first dial to the last drained frame.
func (w *World) Connect(ctx context.Context, group int, who Who, back Return) (time.Duration, error) {
	if err := w.begin(ctx, group, who, back); err != nil {
		return 0, err
	}
	st, err := w.wait(ctx, "connect", 2*time.Minute+time.Duration(w.devs)*connectTimeout, func(s load.Status) bool { return s.Live == s.Wanted })
	if err != nil {
		return 0, err
	}
	w.rate = st.SendsPerSecond
	took := time.Duration(st.LastDrained - st.FirstDial)
	w.env.Printf("%d connected in %.2f s, %d retries", st.Live, took.Seconds(), st.Retries)
	return took, nil
}

// connectTimeout is added to the overall timeout for each device.
const connectTimeout = 200 * time.Microsecond

// begin orders the connections without waiting for them.
func (w *World) begin(ctx context.Context, group int, who Who, back Return) error {
	_, err := w.fleet.Each(ctx, func(i int) load.Order {
		return load.Order{Connect: &load.Connect{
			Span: w.span(i, group, who), AtOnce: max(1, w.env.AtOnce/len(w.fleet)), Return: bool(back),
		}}
	})
	return err
}

// Cut closes a cohort's connections at once.
func (w *World) Cut(ctx context.Context, group int, who Who) error {
	_, err := w.fleet.Each(ctx, func(i int) load.Order { return load.Order{Cut: &load.Cut{Span: w.span(i, group, who)}} })
	return err
}

// wait polls the workers until the condition holds.
func (w *World) wait(ctx context.Context, what string, timeout time.Duration, so func(load.Status) bool) (load.Status, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("%s: not done within %v", what, timeout))
	defer cancel()
	var last load.Status
	said := time.Now()
	for {
		st, err := w.fleet.Status(ctx)
		if err == nil && so(st) {
			return st, nil
		}
		if err == nil {
			last = st
		} else if ctx.Err() == nil {
			return st, err
		}
		if time.Since(said) >= time.Second {
			said = time.Now()
			w.env.Printf("  %s: %d of %d connected, %d messages open", what, st.Live, st.Wanted, st.Open)
		}
		select {
		case <-ctx.Done():
			return last, fmt.Errorf("scenario: %w; %d of %d connected, %d messages open; %s",
				context.Cause(ctx), last.Live, last.Wanted, last.Open, strings.Join(last.Problems, "; "))
		case <-time.After(poll):
		}
	}
}
