package ctl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/transport/admin"
)

// purgeUser runs `rookery ctl user purge`. It follows the purge for up to --wait.
func (c *call) purgeUser(ctx context.Context, id, path string) error {
	cost := "bans " + id + ", and permanently removes its messages, reactions, status posts and files from the server. " +
		"Devices keep the encrypted messages that they have received, and may keep older unencrypted ones"
	if err := c.confirm(ctx, cost, "Purge "+id+"?"); err != nil {
		return err
	}
	var p admin.Purge
	if err := c.send(ctx, http.MethodPost, path, nil, &p); err != nil {
		return err
	}
	if !c.json {
		fmt.Fprintf(c.out, "user %s is banned; the purge has started, and continues if you stop this command\n", id)
	}

	var lastErr error
	for until := time.Now().Add(c.wait); p.State != admin.PurgeDone && time.Now().Before(until); {
		select {
		case <-time.After(c.pause):
		case <-ctx.Done():
			return ctx.Err()
		}
		was := p.Removed
		lastErr = c.send(ctx, http.MethodGet, path, nil, &p) // the purge outlasts a restart of the node
		if !c.json && p.Removed != was && p.State != admin.PurgeDone {
			fmt.Fprintf(c.out, "%d removed so far\n", p.Removed)
		}
	}

	if p.State != admin.PurgeDone && c.wait > 0 {
		return errors.Join(fmt.Errorf("the purge of %s has not finished after %v; repeat the command to follow it", id, c.wait), lastErr)
	}
	if c.json {
		out := map[string]any{"user": id, "state": p.State, "removed": p.Removed}
		if p.Warning != "" {
			out["warning"] = p.Warning
		}
		return c.print(out)
	}
	if p.State == admin.PurgeDone {
		fmt.Fprintf(c.out, "user %s was purged: %d removed\n", id, p.Removed)
	}
	if p.Warning != "" {
		fmt.Fprintln(c.out, "warning:", p.Warning)
	}
	return nil
}
