package ctl

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// awaitSafeStop waits until no Raft group needs this node for its majority. It soon gives up on a
// node that has no status, so that a broken one can be stopped.
func (c *call) awaitSafeStop(ctx context.Context) error {
	const maxFailures = 3
	for until, failures := time.Now().Add(c.wait), 0; ; {
		limited, cancel := context.WithTimeout(ctx, lookTimeout)
		s, err := c.fetchStatus(limited)
		cancel()
		switch groups := s.DependOn(s.Self); {
		case err != nil:
			failures++
		case s.Self == 0:
			return errors.New("the node is not drained: it has not joined a cluster. Use `rookery ctl status --check`")
		case groups == 0:
			return nil
		default:
			failures, err = 0, fmt.Errorf("%d Raft groups have no majority without this node. %s", groups, s.Summary())
		}
		if failures == maxFailures || !time.Now().Before(until) {
			return fmt.Errorf("the node is not drained: %w", err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(c.pause):
		}
	}
}

// drainLeft is what a node that drains still has.
type drainLeft struct {
	Sessions int    `json:"sessions"`
	Leads    int    `json:"leads"`
	Stopping bool   `json:"stopping,omitempty"`
	Waiting  string `json:"waiting,omitempty"`
	Warning  string `json:"warning,omitempty"`
}

// reportDrain prints the progress of a drain until stop is called.
func (c *call) reportDrain(ctx context.Context) (stop func()) {
	if c.json {
		return func() {}
	}

	ctx, cancel := context.WithCancel(ctx)
	var reporting sync.WaitGroup
	reporting.Go(func() {
		var last drainLeft
		lastAt := time.Now()
		for pause := c.pause; ; pause = 5 * c.pause {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
			var left drainLeft
			if err := c.ask(ctx, http.MethodGet, "/v1/drain", &left); err != nil || left.Sessions == 0 {
				continue // the drain reports its own failure
			}
			line := drainProgress(left.Sessions, last.Sessions-left.Sessions, time.Since(lastAt))
			if left.Waiting != "" {
				line = fmt.Sprintf("%d sessions are left. The drain waits, because %s.", left.Sessions, left.Waiting)
			}
			fmt.Fprintln(c.out, line)
			last, lastAt = left, time.Now()
		}
	})
	return func() {
		cancel()
		reporting.Wait()
	}
}

func drainProgress(left, gone int, took time.Duration) string {
	line := fmt.Sprintf("%d sessions are left.", left)
	if gone <= 0 {
		return line
	}
	rate := float64(gone) / took.Seconds()
	return fmt.Sprintf("%s At %.0f per second, moving them will take %v.", line, rate, time.Duration(math.Ceil(float64(left)/rate))*time.Second)
}

func (c *call) drain(ctx context.Context) error {
	if c.whenSafe {
		if err := c.awaitSafeStop(ctx); err != nil {
			return err
		}
	}
	// A short --wait bounds only the wait above. A long one also allows for a long drain-timeout.
	c.http.Timeout = max(c.wait, limits.DrainLongest+time.Minute)

	var left drainLeft
	stopReporting := c.reportDrain(ctx)
	err := c.ask(ctx, http.MethodPost, "/v1/drain", &left)
	stopReporting()
	if errors.Is(err, context.Canceled) {
		return fmt.Errorf("%w. The drain continues; `rookery ctl undrain` cancels it", err)
	}
	if err != nil {
		return err
	}

	if c.json {
		return c.print(left)
	}
	if left.Warning != "" {
		fmt.Fprintf(c.out, "WARNING: %s.\n", left.Warning)
	}
	if left.Stopping {
		fmt.Fprintf(c.out, "The node is shutting down, and will exit automatically. It has %d sessions left.\n", left.Sessions)
		return nil
	}
	fmt.Fprintln(c.out, "The node accepts no WebSocket clients until it restarts or you run `rookery ctl undrain`.")
	if left.Sessions > 0 {
		fmt.Fprintf(c.out, "It still has %d sessions.\n", left.Sessions)
	}
	if left.Leads > 0 {
		fmt.Fprintf(c.out, "It still leads %d Raft groups that no other node took over. Stopping the node interrupts those groups.\n", left.Leads)
	}
	const empty = "It has no sessions and leads no shard."
	switch {
	case left.Sessions+left.Leads > 0:
	case left.Warning != "":
		fmt.Fprintln(c.out, empty)
	case c.whenSafe:
		fmt.Fprintln(c.out, empty, "You can stop it.")
	default:
		fmt.Fprintln(c.out, empty, "You can stop it if `rookery ctl status` reported OK before the drain. Stop one data node at a time.")
	}
	return nil
}

func (c *call) undrain(ctx context.Context) error {
	if err := c.ask(ctx, http.MethodDelete, "/v1/drain", nil); err != nil {
		return err
	}
	if c.json {
		return c.print(struct{}{})
	}
	fmt.Fprintln(c.out, "The node accepts clients and leads shards again.")
	return nil
}
