package client

import (
	"context"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
	"github.com/rookery-im/rookery/client/internal/vault"
)

// The reasons of ErrFailedPrecondition that come from the calls of this file.
const (
	// ReasonMistypedKey: the recovery key has the wrong length or checksum.
	ReasonMistypedKey = vault.ReasonMistyped
	// ReasonWrongKey: the recovery key is well-formed, but is not this vault's.
	ReasonWrongKey = vault.ReasonWrongKey
	// ReasonNoVault: the account has no vault.
	ReasonNoVault = vault.ReasonNoVault
	// ReasonVaultDamaged: the vault's header is damaged.
	ReasonVaultDamaged = vault.ReasonDamaged
	// ReasonVaultLocked: the account has a vault that this device cannot open. Call Recover first.
	ReasonVaultLocked = vault.ReasonLocked
	// ReasonVaultUnavailable: the server did not answer, or refused a request. Try again later.
	ReasonVaultUnavailable = vault.ReasonUnavailable
	// ReasonBadHistory: RecoveryOptions.History is not a history file.
	ReasonBadHistory = vault.ReasonBadHistory
)

// RecoveryOptions are the options of CreateRecoveryKey.
type RecoveryOptions struct {
	// History is the program's history so far, in the format of docs/internals/encryption.md, or nil. The vault
	// skips the messages that it has.
	History []byte
	// Overwrite allows the call to destroy a vault that this device cannot open. Ask the user first.
	Overwrite bool
	// Key is one from NewRecoveryKey. If it is empty, the call makes one.
	Key string
}

// NewRecoveryKey returns a key that opens nothing yet. To replace a key, show the new key, and pass it
// to CreateRecoveryKey once the user has saved it. The old key works until then.
func (c *Client) NewRecoveryKey() string { return vault.NewKey() }

// CreateRecoveryKey makes the account's vault, or gives it a new key and keeps its history. The client
// does not keep the key, so show it now. From then on, the user's approved devices keep the vault
// current by themselves. History is uploaded soon after the call; FlushVault waits for that.
func (c *Client) CreateRecoveryKey(ctx context.Context, o RecoveryOptions) (string, error) {
	r, err := c.askVault(ctx, vault.Request{Action: vault.Create, Key: o.Key, History: string(o.History), Overwrite: o.Overwrite})
	return r.Key, wrap("create a recovery key", err)
}

// Recovered is what a recovery key has brought back.
type Recovered struct {
	// History is a history file with this many Messages, oldest first.
	History  []byte
	Messages int
	// Lost counts the messages in files that are missing or could not be read. Another call may get some.
	Lost int
	// Approved is false if the account key was reset since. The device then still needs an approval.
	Approved bool
}

// Recover opens the vault with a recovery key, as the user has typed or pasted it. It restores the
// account key and the trust in contacts, which approves this device, and returns the history. It is
// safe to repeat.
func (c *Client) Recover(ctx context.Context, key string) (Recovered, error) {
	result, err := c.askVault(ctx, vault.Request{Action: vault.Recover, Key: key})
	if err != nil {
		return Recovered{}, wrap("recover", err)
	}
	r := result.Recovered
	return Recovered{History: []byte(r.History), Messages: r.Messages, Lost: r.Lost, Approved: r.Approved}, nil
}

// VaultStatus is the state of the account's vault.
type VaultStatus struct {
	Exists bool
	// Active means that this device keeps the vault current. If one exists and it does not, offer Recover.
	Active bool
	// Pending counts the messages and deletions on this device that the vault may lack.
	Pending int

	// Messages, Size and SavedAt describe the vault, if Active. Above Limit bytes, the oldest messages
	// of the largest conversations leave.
	Messages    int
	Size, Limit int64
	SavedAt     time.Time
	// Dropped counts the messages that have left at a limit, or that the server has lost.
	Dropped int

	// Offline means that the server has not answered, so the rest is as last known.
	Offline bool
	// Problem is for people, and empty if all is well.
	Problem string
}

// VaultStatus asks the server for the vault. After 8 s without an answer, it returns what it last knew.
func (c *Client) VaultStatus(ctx context.Context) (VaultStatus, error) {
	r, err := c.askVault(ctx, vault.Request{Action: vault.Inspect})
	if err != nil {
		return VaultStatus{}, wrap("vault status", err)
	}
	s := r.Status
	status := VaultStatus{
		Exists: s.Exists, Active: s.Active, Pending: s.Pending, Messages: s.Messages, Size: s.Size, Limit: s.Limit,
		Dropped: s.Dropped, Offline: s.Offline, Problem: s.Problem,
	}
	if s.SavedAt != 0 {
		status.SavedAt = time.UnixMilli(s.SavedAt)
	}
	return status, nil
}

// AddToVault adds the messages of a history file that the vault lacks, and does nothing without a vault.
// Call it on each device that has messages from before the vault. FlushVault waits for the upload.
func (c *Client) AddToVault(ctx context.Context, history []byte) error {
	if c.cipher == nil {
		return nil
	}
	return wrap("add to the vault", c.withCipher(ctx, func(*e2ee.Machine) (bool, error) {
		if refusal := c.cipher.vault.Add(string(history)); refusal != nil {
			return false, refusal
		}
		return false, nil
	}))
}

// FlushVault saves what is pending now. It does nothing on a device that does not keep a vault.
func (c *Client) FlushVault(ctx context.Context) error {
	if c.cipher == nil {
		return nil
	}
	_, err := c.askVault(ctx, vault.Request{Action: vault.Save})
	if err == nil {
		c.flushBeforeClose() // the other devices may need a new data key
	}
	return wrap("flush the vault", err)
}

// DeleteVault deletes the account's vault, which ends its recovery key. Any device may call it.
func (c *Client) DeleteVault(ctx context.Context) error {
	_, err := c.askVault(ctx, vault.Request{Action: vault.Delete})
	return wrap("delete the vault", err)
}

// ForgetMessages removes messages from the vault, for "delete for me". It needs no connection, and
// does nothing without a vault. Deletions by a message's sender, and timers, need no call.
func (c *Client) ForgetMessages(ctx context.Context, conv Conversation, ids ...string) error {
	for _, id := range ids {
		if id == "" || len(id) > vault.MaxID {
			return fmt.Errorf("client: forget: %w: an id must have 1 to %d bytes", ErrInvalidArgument, vault.MaxID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return c.forget(ctx, conv, ids)
}

// ForgetConversation is ForgetMessages for all that a conversation has so far.
func (c *Client) ForgetConversation(ctx context.Context, conv Conversation) error {
	return c.forget(ctx, conv, nil)
}

func (c *Client) forget(ctx context.Context, conv Conversation, ids []string) error {
	if err := conv.check("conversation"); err != nil || c.cipher == nil {
		return wrap("forget", err)
	}
	return wrap("forget", c.withCipher(ctx, func(*e2ee.Machine) (bool, error) {
		c.cipher.vault.Forget(e2ee.Conversation(conv), ids)
		return false, nil
	}))
}

// VaultChanged is an Event: another device has changed the vault. It has the guarantees of a Message.
type VaultChanged struct{ Change VaultChange }

func (*VaultChanged) event() {}

// VaultChange is what a VaultChanged reports.
type VaultChange string

// The changes of a vault. After the last two, the earlier recovery key no longer works.
const (
	VaultCreated     VaultChange = vault.Created
	VaultKeyReplaced VaultChange = vault.Replaced
	VaultDeleted     VaultChange = vault.Deleted
)
