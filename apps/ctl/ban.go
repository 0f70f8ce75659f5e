package ctl

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/transport/directory"
)

// banUntil runs `user ban --until`. path is the user's.
func (c *call) banUntil(ctx context.Context, id, path string) error {
	until := *c.until
	if d, err := settings.Duration(until); err == nil {
		until = time.Now().Add(d).UTC().Format(time.RFC3339Nano)
	}
	if err := c.send(ctx, http.MethodPut, path+"/ban", map[string]string{"until": until}, nil); err != nil {
		return err
	}

	var u directory.UserDetails
	if err := c.send(ctx, http.MethodGet, path, nil, &u); err != nil {
		return fmt.Errorf("user %s is banned, but the end of the ban could not be read: %w", id, err)
	}

	if c.json {
		return c.print(map[string]any{"user": id, "done": "ban", "until": u.BannedUntil})
	}
	fmt.Fprintf(c.out, "user %s is banned until %s\n", id, u.BannedUntil.Format(time.RFC3339))
	return nil
}

func banOf(u directory.User) string {
	if u.BannedUntil.IsZero() {
		return yes(u.Banned)
	}
	return "until " + u.BannedUntil.Format(time.RFC3339)
}
