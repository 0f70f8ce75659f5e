package client

import (
	"context"
	"fmt"
	"net/http"

	"github.com/rookery-im/rookery/client/internal/core"
)

// login links a new device.
func (r *rest) login(ctx context.Context, cfg Config) (core.Token, error) {
	if cfg.Credentials != nil {
		return linkedByBackend(ctx, cfg)
	}

	var t tokenAnswer
	in := map[string]any{"deviceName": cfg.DeviceName, "replaceOldest": cfg.ReplaceOldest}
	if err := r.postAsUser(ctx, cfg, "/v1/devices", in, &t); err != nil {
		return core.Token{}, fmt.Errorf("log in: %w", err)
	}
	return t.core(), nil
}

// ChangePasswordAndLogoutOthers is ChangePassword, but also unlinks all other devices of the
// user in the same step.
func (c *Client) ChangePasswordAndLogoutOthers(ctx context.Context, old, replacement string) error {
	in := map[string]any{"old": old, "new": replacement, "logoutOthers": true}
	return c.callOwn(ctx, "change password", http.MethodPut, pathPassword, in, nil)
}
