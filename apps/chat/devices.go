package chat

import (
	"context"
	"errors"
	"fmt"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// openReplacing opens the client. If the user has reached the device limit, it asks before it replaces a device. A failed Open
// closes its store, so each attempt opens the store again.
func (d *loginFlow) openReplacing(ctx context.Context, a account, cfg client.Config) (*client.Client, error) {
	var err error
	if cfg.Store, err = client.OpenFileStore(a.store()); err != nil {
		return nil, err
	}
	attempt, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	sdk, err := client.Open(attempt, cfg)
	var server *client.Error
	switch {
	case !cfg.ReplaceOldest && errors.As(err, &server) && server.Reason == client.ReasonTooManyDevices:
		if err := d.confirm(ctx, fmt.Sprintf("%s has %d devices. This login logs out the device that has been offline longest. That device may have the only copy of its keys and history.", a.User, limits.Devices)); err != nil {
			return nil, err
		}
		cfg.ReplaceOldest = true
		return d.openReplacing(ctx, a, cfg)
	case cfg.ReplaceOldest && err == nil:
		d.say("%s had %d devices, which is the limit. The device that had been offline longest is now logged out.", a.User, limits.Devices)
	}
	return sdk, err
}

// errDeclined is returned if the user heeds a warning.
var errDeclined = errors.New("nothing has changed")

// confirm warns the user, and asks whether to go on. Without a terminal, the answer is no.
func (d *loginFlow) confirm(ctx context.Context, warning string) error {
	d.say("%s", warning)
	if !d.console.interactive() {
		return fmt.Errorf("%w; to confirm, run rookery chat in a terminal", errDeclined)
	}
	yes, err := d.console.yes(ctx, "Go on?", false)
	if err == nil && !yes {
		return errDeclined
	}
	return err
}

// lacksAccountKey reports whether only other devices can have the account key.
func lacksAccountKey(ctx context.Context, sdk *client.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	s, _ := sdk.EncryptionStatus(ctx) // after an error, the device counts as not approved
	return !s.Approved && s.Problem == ""
}

// changePassword prompts for a new password, and logs out the user's other devices.
func (d *loginFlow) changePassword(ctx context.Context, a account, sdk *client.Client) error {
	warning := "This logs out all your other devices, and each of them erases its chats."
	if lacksAccountKey(ctx, sdk) {
		warning += " This device is not approved: without a recovery key, you lose your account key and their history."
	}
	if err := d.confirm(ctx, warning); err != nil {
		return err
	}
	if d.password == "" {
		if err := d.askPassword(ctx, a); err != nil {
			return err
		}
	}
	replacement, err := d.newPassword(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err = sdk.ChangePasswordAndLogoutOthers(ctx, d.password, replacement)
	var server *client.Error
	if errors.As(err, &server) && server.Reason == client.ReasonWrongPassword {
		return &loginError{"that is not the password of " + a.User + "; nothing has changed", err}
	}
	if err == nil {
		d.say("The password has changed, and your other devices are logged out. Each erases its chats when it next connects, even if the server had already logged it out.")
	}
	return err
}

// skippedNotice tells the user of entries that the server dropped for this device.
func skippedNotice(n uint64) string {
	return fmt.Sprintf("messages and events skipped here: %d. The mailbox filled up while this device was offline; another of your devices received them", n)
}
