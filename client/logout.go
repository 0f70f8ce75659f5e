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

	if !c.isUnlinked() {
		err := c.unlinkSelf(ctx)
		if err != nil && !noToken(0, err).Gone && !c.isUnlinked() { // the client may stop before it has the answer
			return err
		}
	}

	var storeErr error
	_, err := c.request(c.ctx, request{onLoop: func(l *loop) {
		l.step(core.Gone{})
		l.purging.wanted = false
		c.loggedOut.Store(true)
		storeErr = c.empty(c.ctx)
	}})
	return wrap("log out", errors.Join(err, storeErr))
}

func (c *Client) unlinkSelf(ctx context.Context) error {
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
	return c.call(ctx, "log out", http.MethodDelete, devicePath(device), nil, nil)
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
