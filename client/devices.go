package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/rookery-im/rookery/client/internal/core"
)

// optionRefused reports whether a server is too old for a field of a request, or its
// cluster has not been finalized. The request has changed nothing.
func optionRefused(err error) bool {
	var e *Error
	return errors.As(err, &e) && (e.Reason == "unknown_field" || e.Code == ErrFailedPrecondition && e.Reason == "")
}

// login links a new device, without the options if the server refuses them.
func (r *rest) login(ctx context.Context, cfg Config) (core.Token, error) {
	var t tokenAnswer
	in := map[string]any{"deviceName": cfg.DeviceName}
	options := cfg.Backlog || cfg.ReplaceOldest
	if options {
		in["backlog"], in["replaceOldest"] = cfg.Backlog, cfg.ReplaceOldest
	}
	encryptedBacklog := cfg.Backlog && cfg.Encrypt
	if encryptedBacklog {
		in["encryptedBacklog"] = true
	}
	err := r.postAsUser(ctx, cfg, "/v1/devices", in, &t)
	if encryptedBacklog && optionRefused(err) {
		cfg.Encrypt = false // only for the request
		return r.login(ctx, cfg)
	}
	if options && optionRefused(err) {
		cfg.Logger.Warn("the server does not support Backlog and ReplaceOldest; logging in without them")
		cfg.Backlog, cfg.ReplaceOldest = false, false
		return r.login(ctx, cfg)
	}
	if err != nil {
		return core.Token{}, fmt.Errorf("log in: %w", err)
	}
	return t.core(), nil
}

// ChangePasswordAndLogoutOthers is ChangePassword, but also unlinks all other devices of the
// user in the same step. With a server that is too old for that, it changes the password
// and then unlinks them one by one; the error says if only the password has changed.
func (c *Client) ChangePasswordAndLogoutOthers(ctx context.Context, old, replacement string) error {
	in := map[string]any{"old": old, "new": replacement, "logoutOthers": true}
	err := c.callOwn(ctx, "change password", http.MethodPut, pathPassword, in, nil)
	if !optionRefused(err) {
		return err
	}
	if err := c.ChangePassword(ctx, old, replacement); err != nil {
		return err
	}
	devices, err := c.Devices(ctx)
	for _, d := range devices {
		if d.Current {
			continue
		}
		if failed := c.Unlink(ctx, d.Device); !errors.Is(failed, ErrNotFound) {
			err = errors.Join(err, failed)
		}
	}
	if err != nil {
		return fmt.Errorf("the password has changed, but other devices may still be linked: %w", err)
	}
	return nil
}
