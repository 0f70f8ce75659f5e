package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

// Logout waits this long for the unsent messages and the vault.
const (
	logoutWait  = 30 * time.Second
	discardWait = 3 * time.Second // with Discard
)

var errLeaving = fmt.Errorf("%w: the client is logging out", ErrFailedPrecondition)

// LogoutOptions are the options of Logout.
type LogoutOptions struct {
	// Discard logs out even if that loses messages. Ask the user first.
	Discard bool
}

// Logout sends the queued messages, saves the vault, unlinks this device and empties the store.
// The client then stops with ErrUnlinked; call Close, and erase the program's own chats.
//
// If a message stays unsent or unsaved for 30 s, or the server is away, Logout returns an *Error
// with ReasonUnsent. A refused message counts as unsent until the program has got its Settled event.
// Logout needs the server, and erases nothing if it cannot unlink the device.
//
// ReasonOutcomeUnknown means that a group may still accept messages that this device could decrypt. Repeat the
// call before Close. If the client has stopped with ErrUnlinked, the store is empty already.
func (c *Client) Logout(ctx context.Context, o LogoutOptions) error {
	onLoop := func(f func(*loop)) { _, _ = c.request(c.ctx, request{onLoop: f}) } // the steps below meet any error again
	onLoop(func(l *loop) { l.leaving = true })
	defer onLoop(func(l *loop) {
		if l.leaving = false; l.heldAck.Frame != nil {
			l.todo, l.heldAck = slices.Insert(l.todo, 0, core.Effect(l.heldAck)), core.SendFrame{}
		}
	})

	wait := logoutWait
	if o.Discard {
		wait = discardWait
	}
	if err := c.sendAndSave(ctx, wait); err != nil && !o.Discard {
		return wrap("log out", err)
	}

	var unconfirmed, storeErr error
	switch err := c.unlinkSelf(ctx); {
	case err == nil:
		c.unconfirmed.Store(nil)
	case !c.isUnlinked() && !noToken(0, err).Gone:
		return wrap("log out", err)
	case c.unconfirmed.Load() != nil: // otherwise another call has unlinked the device
		message := fmt.Sprintf("the device is unlinked, but the server has not confirmed that its groups know: %v", err)
		unconfirmed = &Error{Code: ErrUnavailable, Reason: ReasonOutcomeUnknown, Message: message, Retryable: true}
	}

	_, err := c.request(c.ctx, request{onLoop: func(l *loop) {
		l.step(core.Gone{})
		l.purging.wanted = false
		c.loggedOut.Store(true)
		storeErr = c.empty(c.ctx)
	}})
	return wrap("log out", errors.Join(err, storeErr, unconfirmed))
}

// unlinking is a request to unlink this device. It keeps its token for a repeat, because an unlinked client forgets its own.
type unlinking struct {
	device uint32
	token  string
}

// unlinkSelf returns nil once the server has confirmed that the device is gone and its groups know.
func (c *Client) unlinkSelf(ctx context.Context) error {
	earlier := c.unconfirmed.Load()
	if c.isUnlinked() && earlier == nil {
		return nil
	}
	if c.isUnlinked() {
		return c.askToUnlink(ctx, earlier)
	}

	device := c.Status().Self.Device
	if device == 0 { // only the server knows which device a TokenSource names
		list, err := c.Devices(ctx)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(list, func(d DeviceInfo) bool { return d.Current }); i >= 0 {
			device = list[i].Device
		}
	}
	return c.withToken(ctx, func(token string) error { return c.askToUnlink(ctx, &unlinking{device, token}) })
}

// askToUnlink moves on from a node that does not answer, because the server's refusal of a repeat confirms the unlinking too.
func (c *Client) askToUnlink(ctx context.Context, u *unlinking) error {
	ctx, cancel := context.WithTimeout(ctx, restTimeout)
	defer cancel()
	header := http.Header{"Authorization": {"Bearer " + u.token}}
	err := c.rest.nodes.each(ctx, true, func(ctx context.Context, b base) error {
		earlier := c.unconfirmed.Swap(u)
		err := c.rest.at(ctx, b, http.MethodDelete, devicePath(u.device), header, nil, nil)
		if tokenExpired(err) || dialFailed(err) {
			c.unconfirmed.Store(earlier) // this request has changed nothing
		}
		return err
	})
	if err != nil && noToken(0, err).Gone { // the server holds this refusal back until the groups know
		return nil
	}
	return err
}

func (c *Client) isUnlinked() bool { return errors.Is(c.Status().Err, ErrUnlinked) }

// sendAndSave returns nil once the store has nothing that a logout would lose.
func (c *Client) sendAndSave(ctx context.Context, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	c.awaitOutbox(ctx)
	var unsent int
	if _, err := c.request(c.ctx, request{inspect: func(m *core.Machine) { unsent = m.Unreported() }}); err != nil {
		return err
	}
	switch {
	case unsent > 0:
		return unsentError("messages that are not sent: %d", unsent)
	case c.isUnlinked(): // the device can save nothing more
		return nil
	}
	if err := c.FlushVault(ctx); err != nil {
		return unsentError("the vault may lack messages: %v", err)
	}
	if err := c.FlushKeys(ctx); err != nil {
		return unsentError("others may lack the keys of messages: %v", err)
	}
	return nil
}

// awaitOutbox waits until every message has its result, the client has lost the server, or ctx ends.
func (c *Client) awaitOutbox(ctx context.Context) {
	const patience = 2 * time.Second // for a client that is about to reconnect
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for lastOnline := time.Now(); ctx.Err() == nil; <-tick.C {
		switch s := c.Status(); {
		case s.Unsent == 0, s.State == StateStopped, s.State == StateWaiting && time.Since(lastOnline) > patience:
			return
		case s.State == StateOnline:
			lastOnline = time.Now()
		}
	}
}

func unsentError(format string, args ...any) error {
	return &Error{Code: ErrFailedPrecondition, Reason: ReasonUnsent, Message: fmt.Sprintf(format, args...)}
}
