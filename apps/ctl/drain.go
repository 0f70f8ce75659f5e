package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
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
			return errors.New("the node is not drained: it has not joined, or is too old for --when-safe. Use `rookery ctl status --check`")
		case groups == 0:
			return nil
		default:
			failures, err = 0, fmt.Errorf("%d Raft groups have no majority without it. %s", groups, s.Summary())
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

func (c *call) drain(ctx context.Context) error {
	if c.whenSafe {
		if err := c.awaitSafeStop(ctx); err != nil {
			return err
		}
	}
	var left struct {
		Sessions int `json:"sessions"`
		Leads    int `json:"leads"`
	}
	c.http.Timeout = cmp.Or(max(0, c.wait), c.http.Timeout) // the node takes up to its drain-timeout
	if err := c.ask(ctx, http.MethodPost, "/v1/drain", &left); err != nil {
		return err
	}
	if c.json {
		return c.print(left)
	}
	fmt.Fprintln(c.out, "The node takes no WebSocket clients until it restarts or you run `rookery ctl undrain`.")
	if left.Sessions > 0 {
		fmt.Fprintf(c.out, "It still has %d sessions.\n", left.Sessions)
	}
	if left.Leads > 0 {
		fmt.Fprintf(c.out, "It still leads %d Raft groups that no other node took over. Stopping it interrupts them.\n", left.Leads)
	}
	if left.Sessions+left.Leads == 0 {
		advice := "You can stop it if `rookery ctl status` said OK before."
		if c.whenSafe {
			advice = "You can stop it."
		}
		fmt.Fprintln(c.out, "It has no sessions and leads no shard.", advice)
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
	fmt.Fprintln(c.out, "The node takes clients and leads shards again.")
	return nil
}
