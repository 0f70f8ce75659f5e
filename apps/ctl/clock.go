package ctl

import (
	"context"
	"fmt"
	"net/http"
)

// acceptClock runs `rookery ctl clock accept`.
func (c *call) acceptClock(ctx context.Context) error {
	const cost = "permanently deletes the messages and unlinks the devices that have expired according to the node's clock"
	if err := c.confirm(ctx, cost, "Is that clock right?"); err != nil {
		return err
	}
	if err := c.ask(ctx, http.MethodPost, "/v1/clock:accept", nil); err != nil {
		return err
	}

	if c.json {
		return c.print(map[string]string{"done": "accept"})
	}
	fmt.Fprintln(c.out, "The node's clock is accepted. Data now expires according to this clock, unless `rookery ctl status` says that other nodes disagree.")
	return nil
}
