package ctl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
)

// acceptClock runs `rookery ctl clock accept`.
func (c *call) acceptClock(ctx context.Context) error {
	const cost = "permanently deletes the messages and unlinks the devices that are overdue by the node's clock"
	if !c.yes {
		if c.terminal == nil {
			return errors.New("clock accept " + cost + "; confirm with --yes")
		}
		fmt.Fprint(c.prompt, "This "+cost+".\nIs that clock right? [y/N] ")
		if !c.agrees(ctx) {
			return errors.New("the clock was not accepted")
		}
	}
	if err := c.ask(ctx, http.MethodPost, "/v1/clock:accept", nil); err != nil {
		return err
	}

	if c.json {
		return c.print(map[string]string{"done": "accept"})
	}
	fmt.Fprintln(c.out, "The node's clock is accepted. Data expires by it, unless `rookery ctl status` says that other nodes disagree.")
	return nil
}
