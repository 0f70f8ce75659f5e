package ctl

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
)

func (c *call) drain(ctx context.Context) error {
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
		fmt.Fprintln(c.out, "It has no sessions and leads no shard. You can stop it if `rookery ctl status` said OK before.")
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
