package chat

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/apps/chat/screen"
	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// recoveryCall is one command of the recovery key. It runs off the loop.
type recoveryCall struct {
	*controller
	confirmed bool // the command ends in the account's name
	names     *groupNames
}

// recoveryCommand starts /recovery or /recover. Its result arrives as an update.
func (d *controller) recoveryCommand(c talk.Command) {
	call := recoveryCall{d, c.To == d.model.Me, newGroupNames(d.sdk, d.model)}
	d.startCall(historyTimeout, func(ctx context.Context) groupResult {
		if c.Name == "recover" {
			return call.restore(ctx, c.Text)
		}
		return call.manage(ctx, c.Text)
	})
}

// manage runs /recovery.
func (r recoveryCall) manage(ctx context.Context, action string) groupResult {
	s, err := r.sdk.VaultStatus(ctx)
	switch {
	case err != nil:
		return groupResult{err: err}
	case action == "":
		return groupResult{rows: describeVault(s, time.Now())}
	case s.Offline:
		return groupResult{err: errors.New("the server does not answer, and nothing has changed; try again later")}
	case s.Exists && !r.confirmed:
		return groupResult{rows: []string{vaultWarning(s, action), "Nothing has changed yet. To confirm, type /recovery " + action + " " + r.model.Me}}
	case action == "new":
		return r.create(ctx, s.Exists && !s.Active)
	case !s.Exists:
		return groupResult{err: errors.New("you have no vault")}
	}
	if err := r.sdk.DeleteVault(ctx); err != nil {
		return groupResult{err: err}
	}
	r.checkApproval(ctx)
	return groupResult{rows: []string{"the vault is deleted, and its recovery key no longer works"}}
}

func vaultWarning(s client.VaultStatus, action string) string {
	switch {
	case action == "delete":
		return "This deletes the vault permanently. If you then lose your devices, your account key and history are gone."
	case s.Active:
		return "You have a recovery key already. A new one replaces it, and the old one stops working."
	default:
		return "You have a vault that this device cannot open. A new key destroys it, with its history; /recover KEY opens it."
	}
}

func describeVault(s client.VaultStatus, now time.Time) (rows []string) {
	switch {
	case !s.Exists:
		rows = []string{"you have no recovery key; /recovery new creates one"}
	case !s.Active:
		rows = []string{"you have a vault, but this device cannot open it; type /recover KEY"}
	default:
		rows = []string{fmt.Sprintf("the vault holds %s (%s of %s), and was saved %s", count(s.Messages, "message"),
			fileSize(uint64(max(s.Size, 0))), fileSize(uint64(max(s.Limit, 0))), screen.Day(s.SavedAt, now)+" "+screen.Clock(s.SavedAt, now))}
	}
	if s.Pending > 0 {
		rows = append(rows, "not in the vault yet: "+count(s.Pending, "message"))
	}
	if s.Dropped > 0 {
		rows = append(rows, "dropped at a limit, or damaged: "+count(s.Dropped, "message"))
	}
	if s.Offline {
		rows = append(rows, "the server does not answer, so this may be out of date")
	}
	if s.Problem != "" {
		rows = append(rows, s.Problem)
	}
	return rows
}

// historyFile returns this device's messages. It must not run on the loop.
func (d *controller) historyFile(ctx context.Context) ([]byte, error) {
	snapshot := make(chan []talk.Event, 1)
	d.deliver(ctx, update{snapshot: snapshot})
	select {
	case events := <-snapshot:
		return encodeHistory(events)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// addToVault gives the vault the messages that this device had before the device got the vault's key.
func (d *controller) addToVault(ctx context.Context) error {
	file, err := d.historyFile(ctx)
	if err != nil {
		return err
	}
	return d.sdk.AddToVault(ctx, file)
}

func (r recoveryCall) create(ctx context.Context, overwrite bool) groupResult {
	// The SDK records only the messages that arrive after CreateRecoveryKey, so the history is read just before that call.
	file, err := r.historyFile(ctx)
	if err != nil {
		return groupResult{err: err}
	}
	key, err := r.sdk.CreateRecoveryKey(ctx, client.RecoveryOptions{History: file, Overwrite: overwrite})
	if err != nil {
		return groupResult{err: err}
	}
	return groupResult{shownOnce: true, rows: []string{
		"your recovery key: " + key,
		"Write it down now, away from this machine. It is not shown again.",
		"On a new device, /recover KEY brings back your account key and history.",
		"Anybody who has it and your password can read your messages.",
	}}
}

// restore runs /recover.
func (r recoveryCall) restore(ctx context.Context, key string) groupResult {
	got, err := r.sdk.Recover(ctx, key)
	if err != nil {
		return groupResult{err: err, retype: "/recover " + key}
	}
	defer r.checkApproval(ctx)
	if err := r.addToVault(ctx); err != nil {
		return groupResult{err: err, retype: "/recover " + key}
	}
	r.storing.Lock()
	messages, damaged, err := decodeHistory(got.History)
	if err == nil {
		err = r.importMessages(ctx, messages, decodeReceipts(got.History), r.names)
	}
	r.storing.Unlock()
	if err != nil {
		return groupResult{err: fmt.Errorf("the history was not stored (/recover tries again): %s", explain(err))}
	}
	rows := []string{"recovered " + count(len(messages), "message")}
	if lost := got.Lost + damaged; lost > 0 {
		rows = append(rows, "lost in damaged parts of the vault: "+count(lost, "message"))
	}
	if !got.Approved {
		return groupResult{rows: append(rows, "your account key was reset since, so this device is not approved; /devices shows what to do")}
	}
	return groupResult{rows: append(rows, "this device is approved, and your safety numbers are unchanged",
		"a device that you have lost can read new messages until you unlink it in the web app, or run rookery chat --change-password")}
}

// vaultNotice describes what another device, or the server, did to the vault.
func vaultNotice(change client.VaultChange) string {
	const unexpected = "; if that was not you, " + secureAccount
	switch change {
	case client.VaultDeleted:
		return "your vault was deleted, so your recovery key no longer works" + unexpected
	case client.VaultKeyReplaced:
		return "another device has replaced your recovery key" + unexpected
	default:
		return "another device has created a recovery key" + unexpected
	}
}
