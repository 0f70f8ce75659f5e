package conns

import (
	"errors"
	"fmt"
	"io"

	"github.com/rookery-im/rookery/transport/ws"
)

// Errors passed to Handler.Closed.
var (
	ErrSilent   = errors.New("conns: no complete message within two heartbeats")
	ErrPartial  = errors.New("conns: a message took too long to arrive")
	ErrSlow     = errors.New("conns: the consumer is too slow")
	ErrDeadline = errors.New("conns: the deadline set by the node has passed")
	ErrEvicted  = errors.New("conns: evicted because partial messages use too much memory")
	ErrLost     = errors.New("conns: the connection ended without a close frame")
	// ErrUnfinished is joined to the others if the last bytes were not a complete message.
	ErrUnfinished = errors.New("conns: the last message was incomplete")
)

// ownReason is an error for closing a connection when none of the exported errors fits. Its text is sent as the reason
// in the close frame.
type ownReason string

func (r ownReason) Error() string { return string(r) }

const (
	errNoHello    ownReason = "no hello in time; the first frame must be hello"
	errCrowded    ownReason = "too many connections from this address have not sent hello yet"
	errRestarting ownReason = "restarting"
)

func (r ownReason) closeWith(code uint16) closeInfo {
	return closeInfo{code: code, reason: string(r), err: r, by: byServer}
}

// tokenEnds is the reason at a session's deadline, which can be hours before its token expires.
const tokenEnds = "the token has expired or expires soon"

// Cause says in words of the server why Handler.Closed got this error. It does not know the reason
// of a call of Close.
func Cause(err error) string {
	if v, ok := errors.AsType[*ws.Violation](err); ok {
		return v.Reason
	}
	if r, ok := errors.AsType[ownReason](err); ok {
		return string(r)
	}
	switch {
	case errors.Is(err, ErrSilent):
		return "heartbeat missed"
	case errors.Is(err, ErrPartial):
		return "a message took too long to arrive"
	case errors.Is(err, ErrSlow):
		return "slow consumer"
	case errors.Is(err, ErrDeadline):
		return tokenEnds
	case errors.Is(err, ErrEvicted):
		return "unfinished messages use too much memory"
	case errors.Is(err, ErrLost):
		return "the connection ended without a close frame"
	}
	return "the client closed the connection"
}

// initiator is the side that ended a connection, for the metrics.
type initiator uint8

const (
	byServer initiator = iota
	byPeer
	byLoss
)

// closeInfo describes how a connection ends.
type closeInfo struct {
	code   uint16
	reason string
	err    error
	by     initiator
}

// broken reports whether the peer violated the WebSocket protocol.
func (f closeInfo) broken() bool {
	var v *ws.Violation
	return errors.As(f.err, &v)
}

// violation reports whether the peer broke the WebSocket protocol or the frame schema. For the
// latter the node calls Close with 4100.
func (f closeInfo) violation() bool {
	return f.broken() || f.err == nil && f.by == byServer && f.code == ws.CloseMalformed
}

// failures is what an unauthenticated connection adds to its address's failure score. A
// violation counts more: it is costly to answer, and honest clients rarely commit one.
func (f closeInfo) failures() float64 {
	if f.violation() {
		return violationFailures
	}
	return 1
}

const violationFailures = 4

// Close sends the queued output and then a close frame. The reason is cut to 123 bytes. The
// handler gets Closed at the end of this Poll or a later one.
func (c *Conns) Close(id ID, code uint16, reason string) {
	if r := c.table.findOpen(id); r != nil {
		c.beginClose(id, r, closeInfo{code: code, reason: reason, by: byServer})
	}
}

// beginClose moves a connection from open to closing.
func (c *Conns) beginClose(id ID, r *record, f closeInfo) {
	c.becomeClosing(id, r, f)
	if f.code == ws.CloseSlow {
		c.backend(id).Discard(id) // the mailbox keeps every message, and the close code should arrive soon
	}
	c.head = ws.AppendClose(c.head[:0], f.code, f.reason)
	c.backend(id).Write(id, c.head, nil)
	if r.flags&notRead != 0 {
		// Read again, to receive the peer's close frame.
		r.flags &^= pausedAtAll
		c.unpause(id, r, 0)
	}
	if r.partial != never {
		c.peerIsDone(id, r) // its close frame would be behind the rest of the message
		c.inputs.release(r)
	}
}

func (c *Conns) becomeClosing(id ID, r *record, f closeInfo) {
	r.state = closing
	c.meter.remove(r.heartbeat)
	r.slow, r.heartbeat = never, 0
	delete(c.slow, id)
	r.end = c.now.after(c.cfg.Linger)
	c.table.schedule(id, r.end)
	if f.violation() {
		r.flags &^= isAuthenticated // so that less of its remaining input is read
	}
	c.Gate.Fail(r.ticket, f.failures()) // it counts for its address until it is released
	c.counts.open--
	c.metrics.countClosed(f)
	if r.partial != never || f.broken() {
		f.err = errors.Join(f.err, ErrUnfinished)
	}
	if r.flags&isEcho == 0 {
		c.closed = append(c.closed, closedEvent{id, f.code, f.err})
	}
}

// peerIsDone records that any further input is meaningless.
func (c *Conns) peerIsDone(id ID, r *record) {
	r.flags |= peerDone
	c.advance(id, r)
}

// advance moves a connection from closing to draining, once our close frame is written and the
// peer's has arrived.
func (c *Conns) advance(id ID, r *record) {
	if r.state == closing && r.flags&peerDone != 0 && c.Pending(id) == 0 {
		r.state = draining
		c.backend(id).Shutdown(id)
	}
}

// gone handles a connection that has ended or failed.
func (c *Conns) gone(id ID, cause error) {
	r := c.table.find(id)
	if r == nil {
		return
	}
	err := ErrLost
	if !errors.Is(cause, io.EOF) {
		err = fmt.Errorf("%w: %w", ErrLost, cause)
	}
	c.release(id, r, ws.CloseAbnormal, err)
}

// release frees the record, in any state.
func (c *Conns) release(id ID, r *record, code uint16, err error) {
	if r.state == open {
		c.becomeClosing(id, r, closeInfo{code: code, err: err, by: byLoss})
	}
	c.backend(id).Close(id)
	c.inputs.release(r)
	c.unlistOutput(id, r)
	c.Gate.Settle(r.ticket, c.gateID(id))
	*r = record{}
	s, i := c.table.side(id)
	*s.due.At(i) = never
	c.Gate.ReleaseSlot()
}

// Authenticated lifts the limits for unauthenticated connections from this one.
func (c *Conns) Authenticated(id ID) {
	if r := c.table.findOpen(id); r != nil {
		r.flags |= isAuthenticated
		c.Gate.Authenticated(r.ticket, c.gateID(id))
		r.ticket = 0
	}
}

// evictUnauthenticated ends a connection to make room for a newer one from its address. Any
// goroutine may call it. If the loop is overloaded, the connection's own deadline ends it.
func (c *Conns) evictUnauthenticated(id ID) {
	c.Post(func() {
		if r := c.table.find(id); r != nil && r.ticket != 0 {
			if r.state == open {
				c.beginClose(id, r, errCrowded.closeWith(ws.CloseTryLater))
			}
			r.end = c.now.after(tickLength) // it does not linger
			c.table.schedule(id, r.end)
		}
	})
}
