package chat

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/client"
)

// logoutTimeout includes the last upload to the vault.
const logoutTimeout = time.Minute

// logout is the state of /logout. Any goroutine may use it.
type logout struct {
	warned atomic.Value // the string of losses that the user was shown last
	begun  atomic.Bool  // the client is expected to stop
	done   atomic.Bool  // the account's files are to be removed

	unconfirmed atomic.Bool // done, but a group may not know yet
	unlinked    atomic.Bool // from elsewhere; the chat ends, and erases its history
}

// unsentWork names what only this device has, because it was never sent. It may be empty.
func (d *controller) unsentWork() string {
	lines, drafts := d.model.Unfinished()
	for _, t := range d.transfers {
		if t.to != "" {
			lines++
		}
	}
	var work []string
	if lines > 0 {
		work = append(work, count(lines, "unsent message"))
	}
	if drafts > 0 {
		work = append(work, count(drafts, "draft"))
	}
	return strings.Join(work, " and ")
}

// run unlinks this device once the user has confirmed that, and has seen what it would destroy.
func (o *logout) run(ctx context.Context, sdk *client.Client, confirmed bool, unsent string) groupResult {
	self := sdk.Status().Self
	if sdk.Status().State != client.StateOnline {
		return groupResult{err: errors.New("not logged out: that needs a connection to the server")}
	}
	if err := sdk.FlushKeys(ctx); err != nil {
		return groupResult{err: err}
	}
	kept, err := otherCopy(ctx, sdk)
	if err != nil {
		return groupResult{err: err}
	}
	var losses string
	if kept == "" {
		losses = "Warning: this device has the only complete copy of your history and keys. To keep them, see /recovery first. "
	}
	if unsent != "" {
		losses += "Warning: you would lose " + unsent + ", which cannot be recovered."
	}
	if warned := o.warned.Swap(losses); !confirmed || losses != "" && warned != losses {
		r := groupResult{rows: []string{
			"A logout removes this account's keys and history from this machine.", strings.TrimSpace(kept + " " + losses),
			"Nothing has changed yet. To confirm, type /logout " + self.User,
		}}
		if confirmed {
			r.err = errors.New("not logged out: read the warning, and repeat the command")
		}
		return r
	}
	o.begun.Store(true)
	err = sdk.Logout(ctx, client.LogoutOptions{Discard: losses != "" || sdk.Status().Unsent == 0})
	if errors.Is(err, client.ErrUnavailable) && errors.Is(sdk.Status().Err, client.ErrUnlinked) {
		o.unconfirmed.Store(true)
	} else if err != nil {
		o.begun.Store(false)
		return groupResult{err: err}
	}
	o.done.Store(true)
	return groupResult{}
}

// otherCopy brings the vault up to date, and says what else keeps the keys and the history. It
// returns an empty string if nothing does.
func otherCopy(ctx context.Context, sdk *client.Client) (string, error) {
	if sdk.FlushVault(ctx) == nil {
		if s, err := sdk.VaultStatus(ctx); err == nil && s.Active && s.Pending == 0 && !s.Offline && s.Problem == "" {
			return "The vault is up to date. You need your recovery key to restore your keys and history.", nil
		}
	}
	devices, err := sdk.Devices(ctx)
	if err != nil {
		return "", err
	}
	// A device that knows no account key cannot tell which devices are approved.
	if s, _ := sdk.EncryptionStatus(ctx); !s.Approved && s.Code == "" {
		return "", nil
	}
	own, err := sdk.Safety(ctx, sdk.Status().Self.User)
	if err == nil && slices.ContainsFunc(devices, func(d client.DeviceInfo) bool { return !d.Current && !slices.Contains(own.Excluded, d.Device) }) {
		return "Another approved device keeps your account key and its own history. If you have lost it, see /recovery first.", nil
	}
	return "", nil
}
