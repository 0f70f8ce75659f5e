package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
	"github.com/rookery-im/rookery/client/internal/e2ee"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// ErrNoEncryption is returned by the calls of this file unless Config.Encrypt is set.
var ErrNoEncryption = errors.New("encryption is off")

// The reasons of ErrFailedPrecondition that come from encryption.
const (
	// ReasonDeviceNotApproved: the conversation is encrypted, and this device awaits approval.
	ReasonDeviceNotApproved = e2ee.ReasonNotApproved
	// ReasonSafetyNumberChanged: a verified safety number has changed; call SetVerified.
	ReasonSafetyNumberChanged = e2ee.ReasonKeyChanged
	// ReasonWrongCode: the approval code or safety number does not match.
	ReasonWrongCode        = e2ee.ReasonWrongCode
	ReasonEncryptionFailed = e2ee.ReasonFailed
	// ReasonNoReadableDevice: the recipient is logged out, or has no approved device. Send again later.
	ReasonNoReadableDevice = e2ee.ReasonNoReader
	// ReasonResetWhileWaiting: the safety number is no longer Draft.SafetyNumber. Ask the user before sending again.
	ReasonResetWhileWaiting = e2ee.ReasonReset
	// ReasonCannotResend: SendAgain cannot help. Send the content as a new message.
	ReasonCannotResend = e2ee.ReasonCannotResend
)

// Protection says how far to trust a message, a signal or a status post.
type Protection string

const (
	// Plain is plaintext in a conversation that is not encrypted, and everything while encryption is off.
	Plain Protection = ""
	// Encrypted comes from a device that the sender's account key has signed.
	Encrypted Protection = "encrypted"
	// Unverified was encrypted by a device that the sender's account key has not signed. Warn of it,
	// and do not let it change other messages.
	Unverified Protection = "unverified"
	// Downgraded is plaintext in an encrypted conversation. Treat it like Unverified.
	Downgraded Protection = "downgraded"
	// Unreadable could not be decrypted, and has no payload. Ignore it if you have a message with its id.
	Unreadable Protection = "unreadable"
)

func protection(p e2ee.Protection) Protection {
	if p == e2ee.Plain {
		return Plain
	}
	return Protection(p)
}

// TrustChanged is an Event of encryption. It has the guarantees of a Message.
type TrustChanged struct {
	Change TrustChange
	Device Device
	// History is set with HistoryReceived: what Device passed to SendHistory.
	History []byte
}

func (*TrustChanged) event() {}

// TrustChange is what a TrustChanged reports.
type TrustChange string

const (
	// SafetyNumberChanged: the user of Device has another account key.
	SafetyNumberChanged = TrustChange(e2ee.KeyChanged)
	// UnapprovedDevice: Device, which may be one of this user's, has no approval. It may have no
	// keys either, and then cannot be approved.
	UnapprovedDevice = TrustChange(e2ee.UnapprovedDevice)
	// Approved: Device has approved this device.
	Approved = TrustChange(e2ee.Approved)
	// HistoryReceived: Device has sent the chat history.
	HistoryReceived = TrustChange(e2ee.History)
	// CertificateReplaced: someone with this device's token has replaced its certificate on the server.
	// The device has put it back. Unlink it, and log in again.
	CertificateReplaced = TrustChange(e2ee.CertificateReplaced)
)

// EncryptionStatus is the state of this device's encryption.
type EncryptionStatus struct {
	Approved bool
	// Code is set on a device that is not approved. Show it, for comparison on one that is.
	Code string
	// Waiting lists the user's devices that this one can approve.
	Waiting []WaitingDevice
	// Problem says why the device has no keys on the server, or why contacts may not trust them.
	Problem string
}

// WaitingDevice is a device that awaits approval, with the code that it should be showing.
type WaitingDevice struct {
	Device uint32
	Code   string
}

func wrap(what string, err error) error {
	if err != nil {
		return fmt.Errorf("client: %s: %w", what, err)
	}
	return nil
}

// withOwnDevices runs f once the server has listed the user's devices as they are now.
func (c *Client) withOwnDevices(ctx context.Context, f func(*e2ee.Machine, e2ee.Status) error) error {
	refreshed := false
	return c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) {
		if !refreshed {
			refreshed = true
			m.Refresh()
		}
		s := m.Status()
		if s.Wait {
			return true, nil
		}
		return false, f(m, s)
	})
}

// EncryptionStatus waits until the device has published its keys, and returns its state. Like the
// other calls of encryption, it waits for the server until ctx ends.
func (c *Client) EncryptionStatus(ctx context.Context) (status EncryptionStatus, err error) {
	err = c.withOwnDevices(ctx, func(_ *e2ee.Machine, s e2ee.Status) error {
		status = EncryptionStatus{Approved: s.Approved, Code: s.Code, Problem: s.Problem}
		for _, w := range s.Waiting {
			status.Waiting = append(status.Waiting, WaitingDevice(w))
		}
		return nil
	})
	return status, wrap("encryption status", err)
}

// FlushKeys waits until the device has published its keys and sent the encryption's own messages, such
// as an approval, or the report that it cannot read a message. A program calls it before it logs out,
// or if Close's two seconds may be too few. Without encryption it returns at once.
func (c *Client) FlushKeys(ctx context.Context) error {
	if c.cipher != nil {
		_, _ = c.request(ctx, request{in: core.Resume{}, before: func() { // the loop below meets any error again
			if c.cipher.machine != nil {
				c.cipher.machine.SendReports()
			}
		}})
	}
	for c.cipher != nil {
		changed, flushed := c.cipherChanged.wait(), false
		_, err := c.request(ctx, request{inspect: func(m *core.Machine) {
			flushed = m.OwnUnsent() == 0 && c.cipher.machine != nil && !c.cipher.machine.Calling()
		}})
		if err != nil || flushed {
			return wrap("flush keys", err)
		}
		if c.Status().State == StateStopped {
			return wrap("flush keys", c.stopErr())
		}
		select {
		case <-changed:
		case <-ctx.Done():
		case <-c.done:
		}
	}
	return nil
}

// closeFlush is how long Close waits for the encryption's own messages.
const closeFlush = 2 * time.Second

func (c *Client) flushBeforeClose() {
	if c.Status().State == StateOnline {
		ctx, cancel := context.WithTimeout(c.ctx, closeFlush)
		defer cancel()
		_ = c.FlushKeys(ctx) // what is left stays in the store
	}
}

// Approve gives the account key to the user's device that shows this code, and returns its number.
// The code may be typed in any case, with or without hyphens.
func (c *Client) Approve(ctx context.Context, code string) (device uint32, err error) {
	err = c.withOwnDevices(ctx, func(m *e2ee.Machine, _ e2ee.Status) (err error) {
		device, err = m.Approve(code)
		return err
	})
	return device, wrap("approve", err)
}

// SendHistory passes up to 16 KiB to an approved device of this user, as a TrustChanged event. It is
// meant for the payload that Attach makes of a history file; docs/internals/encryption.md has the format.
func (c *Client) SendHistory(ctx context.Context, device uint32, pointer []byte) error {
	return wrap("send history", c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) { return false, m.SendHistory(device, pointer) }))
}

// ResetAccountKey is for a user who has lost all approved devices. It makes a new account key, and
// unlinks the devices of the old one. Contacts see that the safety number has changed.
func (c *Client) ResetAccountKey(ctx context.Context) error {
	err := c.withOwnDevices(ctx, func(m *e2ee.Machine, _ e2ee.Status) error { m.Reset(); c.cipher.vault.Reset(); return nil })
	if err == nil {
		err = c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) { return m.Status().Wait, nil })
	}
	return wrap("reset the account key", err)
}

// IsEncrypted reports whether a message to the conversation would be encrypted. It returns the error
// that such a message would get if this device may not send it. After true, only AllowPlaintext ends the
// encryption. So it is false for a new group with no other member, whose creator may yet add a bot.
func (c *Client) IsEncrypted(ctx context.Context, conv Conversation) (bool, error) {
	if err := conv.check("conversation"); err != nil || c.cipher == nil {
		return false, wrap("is encrypted", err)
	}
	sealed, err := c.seal(ctx, func(m *e2ee.Machine) e2ee.Sealed { return m.Lookup(e2ee.Conversation(conv)) })
	// Other refusals may mean that it is not known.
	r := sealed.Refusal
	refused := r != nil && (r.Reason == ReasonEncrypt || r.Code == "" && r.Reason != ReasonEncryptionFailed)
	return sealed.Encrypted || refused, wrap("is encrypted", err)
}

// Safety is what this device knows about another user's keys.
type Safety struct {
	// Number is the same for both users, and empty if either has no keys.
	Number   string
	Verified bool
	// Changed means that a verified number has changed. Sends are refused until SetVerified.
	Changed bool
	// Excluded lists the user's devices that get placeholders.
	Excluded []uint32
	// Keyless means that the user has no approved device, and is logged in on one without keys.
	// A new device has none for its first seconds.
	Keyless bool
}

// Safety returns the safety number with a user.
func (c *Client) Safety(ctx context.Context, user string) (safety Safety, err error) {
	err = c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) {
		contact := m.Contact(user)
		safety = Safety{Number: contact.SafetyNumber, Verified: contact.Verified, Changed: contact.Changed, Excluded: contact.Excluded, Keyless: contact.Keyless}
		return contact.Wait, nil
	})
	return safety, wrap("safety number", err)
}

// HasReader reports whether another user has an approved device, as the server listed them at most
// 10 seconds ago. After ReasonNoReadableDevice it tells when to send again. Set Draft.SafetyNumber
// then, because the user may have come back with another account key.
func (c *Client) HasReader(ctx context.Context, user string) (has bool, err error) {
	err = c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) {
		contact := m.Contact(user)
		has = contact.HasReader
		return contact.Wait, nil
	})
	return has, wrap("has reader", err)
}

// SetVerified marks the safety number that the user has seen as verified or not. Either accepts a change.
func (c *Client) SetVerified(ctx context.Context, user, number string, verified bool) error {
	return wrap("set verified", c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) { return false, m.SetVerified(user, number, verified) }))
}

// signal sends a signal, encrypted if its conversation is.
func (c *Client) signal(ctx context.Context, what string, to Conversation, b []byte, wake bool) error {
	b = slices.Clone(b)
	if c.cipher != nil {
		if to.User == "" { // the server would refuse it too, after it has seen the plaintext
			return fmt.Errorf("client: %s: %w: signalTo.to: must be a user", what, ErrInvalidArgument)
		}
		if c.Status().State != StateOnline {
			return wrap(what, ErrOffline)
		}
		sealed, err := c.seal(ctx, func(m *e2ee.Machine) e2ee.Sealed { return m.EncryptSignal(to.User, b) })
		if err != nil {
			return wrap(what, err)
		}
		if sealed.Encrypted {
			b = sealed.Payload
		}
	}
	if err := c.checkPlaintext(ctx, to); err != nil {
		return wrap(what, err)
	}
	return c.submit(ctx, what, core.Signal{To: to.proto(), Bytes: b, Wake: wake})
}

// sealStatus encrypts a post for the contacts who will see it.
func (c *Client) sealStatus(ctx context.Context, d StatusDraft) (StatusDraft, error) {
	contacts, err := c.ContactList(ctx)
	if err != nil {
		return d, err
	}
	audience := slices.DeleteFunc(contacts, func(user string) bool {
		return slices.Contains(d.Except, user) || d.Only != nil && !slices.Contains(d.Only, user)
	})
	sealed, err := c.seal(ctx, func(m *e2ee.Machine) e2ee.Sealed {
		return m.EncryptStatus(audience, int32(max(d.Kind, KindText)), d.Payload)
	})
	if sealed.Encrypted {
		d.Kind, d.Payload = Kind(clientpb.Kind_ENCRYPTED), sealed.Payload
	}
	return d, wrap("post status", err)
}

func (c *Client) openStatuses(ctx context.Context, posts []StatusPost) error {
	return c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) {
		for i, p := range posts {
			opened := m.DecryptStatus(p.User, int32(p.Kind), p.Payload)
			if posts[i].Protection, posts[i].Payload = protection(opened.Protection), opened.Payload; opened.Protection != e2ee.Unreadable {
				posts[i].Kind = Kind(opened.Kind)
			}
		}
		return false, nil
	})
}
