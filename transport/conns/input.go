package conns

import (
	"time"

	"github.com/rookery-im/rookery/transport/ws"
)

// data handles bytes that a backend has read.
func (c *Conns) data(id ID, b []byte) {
	r := c.table.find(id)
	if r == nil {
		return
	}
	if r.state != open {
		if released := c.countDiscarded(id, r, len(b)); released {
			return
		}
	}
	if r.state == draining || r.flags&peerDone != 0 {
		return // read only so that no reset overtakes our close frame
	}
	c.parse(id, r, b)
}

// These are how much is always read after we have closed, for data that was in flight. The
// smaller one is for peers that never authenticated or that broke the protocol. More, such as
// the rest of an oversized message, comes out of the budget of Gate.MayDiscard.
const (
	discardMax       = 1 << 20
	discardUntrusted = 128 << 10
)

// countDiscarded counts those bytes, and releases the connection above the limit.
func (c *Conns) countDiscarded(id ID, r *record, bytes int) (released bool) {
	most := tick(discardMax)
	if r.flags&isAuthenticated == 0 {
		most = discardUntrusted
	}
	r.heartbeat += tick(bytes) // a closing connection has no heartbeat, so the field holds the count
	if r.heartbeat <= most || c.Gate.MayDiscard(bytes) {
		return false
	}
	c.release(id, r, ws.CloseAbnormal, ErrLost)
	return true
}

func (r *record) messageLimit(cfg *Config) int {
	switch {
	case r.state != open: // only a close frame matters now, so long messages are not assembled
		return cfg.Greeting
	case r.flags&isEcho != 0:
		return cfg.EchoMessage
	case r.flags&isAuthenticated == 0:
		return cfg.Greeting
	}
	return cfg.Message
}

// AuthenticationHandler is an optional interface. A Handler implements it if the Handler checks each connection's hello
// frame in the background.
type AuthenticationHandler interface {
	// FinishAuthentication completes the check of the connection's hello, if a check is in progress. It
	// is called before further input is parsed, because the result decides how large a message may be.
	FinishAuthentication(id ID)
}

func (r *record) awaitsAuthentication() bool {
	return r.state == open && r.flags&(isAuthenticated|isEcho) == 0
}

// parse dispatches each whole message or control frame in b, and buffers what is left. All connections
// share c.asm, in which the parser assembles a message, so parse first puts this one's partial message there.
func (c *Conns) parse(id ID, r *record, b []byte) {
	if r.input != 0 {
		in := c.inputs.of(r)
		c.asm.Bytes, in.assembly = in.assembly, nil
	}
	c.asm.Overhead = 0
	for {
		if len(b) > 0 && r.awaitsAuthentication() {
			if h, ok := c.handler.(AuthenticationHandler); ok {
				h.FinishAuthentication(id)
			}
		}
		if r.state == free || r.flags&peerDone != 0 {
			b = nil
			break
		}
		if r.paused() {
			r.parser.Next(nil, &c.asm, r.messageLimit(&c.cfg)) // releases the last message's bytes
			break
		}
		ev, n := r.parser.Next(b, &c.asm, r.messageLimit(&c.cfg)) // a hello raises the limit
		b = b[n:]
		if ev.Kind == ws.None {
			break
		}
		c.dispatch(id, r, ev)
	}
	c.keep(id, r, b)
	c.chargeOverhead(id, r, c.asm.Overhead)
}

// keep buffers a partial message, and the bytes that were read before a pause.
func (c *Conns) keep(id ID, r *record, held []byte) {
	if r.state == free || r.flags&peerDone != 0 || r.parser.Idle() {
		c.buffers.Put(c.asm.Bytes)
		c.asm.Bytes = nil
		r.partial = never
	} else if r.partial == never {
		r.partial = c.now
		if r.input != 0 {
			c.inputs.of(r).serial = 0 // it was listed for an earlier message
		}
		c.table.schedule(id, c.now.after(c.cfg.Partial))
	}
	if r.state == free {
		return
	}
	if len(held) == 0 && len(c.asm.Bytes) == 0 {
		c.buffers.Put(c.asm.Bytes)
		c.asm.Bytes = nil
		c.inputs.release(r)
		return
	}
	in := c.inputs.of(r)
	in.assembly, c.asm.Bytes = c.asm.Bytes, nil
	if len(held) > 0 {
		in.held = append(c.buffers.Get(len(held)), held...)
	}
	c.chargeInput(id, r)
}

// dispatch handles one result of the parser.
func (c *Conns) dispatch(id ID, r *record, ev ws.Event) {
	r.heard(c.now)
	r.flags |= sentFrame
	switch ev.Kind {
	case ws.GotMessage:
		r.partial = never
		c.counts.messages++
		if r.established(c.now) {
			c.counts.established++
		}
		if r.state == open {
			c.message(id, r, ev)
		}
	case ws.GotPing:
		c.pong(id, r, ev.Data)
	case ws.GotPong:
		c.gotPong(id, r, ev.Data)
	case ws.GotClose:
		if r.state == open {
			c.beginClose(id, r, closeInfo{code: ev.Code, by: byPeer})
		}
		c.peerIsDone(id, r)
	case ws.GotFault:
		if r.state == open {
			c.beginClose(id, r, closeInfo{code: ev.Code, reason: ev.Fault.Reason, err: ev.Fault, by: byServer})
		}
		c.peerIsDone(id, r)
	}
}

// message passes a message to the handler, which calls session.Gateway.Message. The echo endpoint sends it back.
func (c *Conns) message(id ID, r *record, ev ws.Event) {
	if r.flags&isEcho == 0 {
		c.handler.Message(id, ev.Op, ev.Data)
		return
	}
	c.write(id, r, ws.AppendHeader(c.head[:0], ev.Op, len(ev.Data)), ev.Data)
}

// pong answers a ping, unless so much output is queued that the peer would not see it soon.
// RFC 6455, 5.5.3 allows answering only the latest ping.
func (c *Conns) pong(id ID, r *record, data []byte) {
	if r.state != open {
		return
	}
	if r.flags&pausedByPressure != 0 {
		c.counts.pongsDropped++
		return
	}
	c.write(id, r, ws.AppendHeader(c.head[:0], ws.Pong, len(data)), data)
}

// resumeTime bounds how long a round spends on resumed connections. A throttled connection has
// much buffered input, and several may resume together.
const resumeTime = time.Millisecond

// resumeHeld continues resumed connections, with their buffered bytes first and then the
// socket. It reports whether there were any.
func (c *Conns) resumeHeld() bool {
	n := len(c.resumed)
	begin := c.cfg.Clock()
	for k := range n {
		if k > 0 && c.cfg.Clock().Sub(begin) >= resumeTime {
			c.resumed = c.resumed[:copy(c.resumed, c.resumed[k:])]
			return true
		}
		id := c.resumed[k]
		r := c.table.find(id)
		if r == nil || r.flags&resuming == 0 {
			continue
		}
		r.flags &^= resuming
		c.resume(id, r)
	}
	c.resumed = c.resumed[:copy(c.resumed, c.resumed[n:])]
	return n > 0
}

func (c *Conns) resume(id ID, r *record) {
	if r.paused() {
		return
	}
	r.heard(c.now) // our pause is not the peer's silence
	if r.partial != never && r.flags&overheadPause == 0 {
		r.partial = c.now
	}
	if r.input != 0 {
		if in := c.inputs.of(r); len(in.held) > 0 {
			held := in.held
			in.held = nil
			c.data(id, held)
			c.buffers.Put(held)
		}
	}
	if r.state != free && !r.paused() && r.flags&notRead != 0 {
		r.flags &^= notRead
		c.backend(id).Resume(id)
		c.table.schedule(id, c.nextCheck(r))
	}
}

// Pause stops reading the connection until Resume. No input is lost, and the time does not
// count as silence.
func (c *Conns) Pause(id ID) {
	if r := c.table.findOpen(id); r != nil && r.flags&pausedByNode == 0 {
		c.counts.pausesByNode++
		c.pause(id, r, pausedByNode)
	}
}

func (c *Conns) pause(id ID, r *record, why recordFlags) {
	r.flags = r.flags&^overheadPause | why
	if r.flags&notRead == 0 {
		r.flags |= notRead
		c.backend(id).Pause(id)
	}
}

// Resume reads the connection again, from the next Poll on.
func (c *Conns) Resume(id ID) {
	if r := c.table.findOpen(id); r != nil {
		c.unpause(id, r, pausedByNode)
	}
}

func (c *Conns) unpause(id ID, r *record, why recordFlags) {
	r.flags &^= why
	if r.flags&notRead != 0 && r.flags&resuming == 0 && !r.paused() {
		r.flags |= resuming
		c.resumed = append(c.resumed, id)
	}
}
