package load

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/rookery-im/rookery/bench/load/people"
	"github.com/rookery-im/rookery/bench/load/wire"
)

// receive takes one message of frames.
func (e *Engine) receive(i int, message []byte, now int64) error {
	c := &e.conns[i]
	for len(message) > 0 {
		body, rest, err := wire.Next(message)
		if err != nil {
			return err
		}
		message = rest
		if err := wire.Decode(body, &e.frame); err != nil {
			return err
		}
		e.counts.frames++
		e.dispatch(i, &e.frame, now)
		if c.state == off {
			return nil
		}
	}
	return nil
}

func (e *Engine) dispatch(i int, f *wire.Frame, now int64) {
	switch f.Kind {
	case wire.Welcome:
		e.onWelcome(i, f)
	case wire.Drained:
		e.onDrained(i, now)
	case wire.Sent:
		e.onSent(i, f, now)
	case wire.Deliver:
		e.seen(i, f)
		e.onDeliver(i, f, now)
	case wire.Post:
		e.onDeliver(i, f, now)
	case wire.Subscribed:
		if e.conns[i].state == subscribing {
			e.goLive(i, now)
		}
	case wire.Unsubscribed:
		e.problem("%s lost its subscription", e.name(i))
	case wire.Receipt:
		e.seen(i, f)
		e.onReceipt(i, f, now)
	case wire.DeviceEvent, wire.GroupEvent:
		e.seen(i, f)
	case wire.Error:
		e.onError(i, f, now)
	case wire.Pong:
		e.onPong(i, f.Ref, now)
	case wire.GoAway:
		e.onGoAway(i, time.Duration(f.RetryAfterMs)*time.Millisecond, f.Alternates, now)
	case wire.Presence:
		e.counts.presences++
	case wire.Typing, wire.Other:
	}
}

func (e *Engine) onWelcome(i int, f *wire.Frame) {
	c := &e.conns[i]
	if c.state != greeting {
		e.problem("%s received a welcome frame while %v", e.name(i), c.state)
		return
	}
	c.state, c.deadline, c.tokenState = draining, 0, tokenWorks
	e.heartbeat = time.Duration(f.HeartbeatSeconds) * time.Second
	if f.InFlightPerConversation > 0 {
		e.inFlight = int(f.InFlightPerConversation)
	}
	e.sendRate = math.Float64frombits(f.SendsPerSecond)
}

func (e *Engine) onDrained(i int, now int64) {
	c := &e.conns[i]
	if c.state != draining {
		e.problem("%s received a drained frame while %v", e.name(i), c.state)
		return
	}
	if c.channel == 0 {
		e.goLive(i, now)
		return
	}
	at := int(c.channel - 1)
	fl := &e.flows[at]
	c.state = subscribing
	e.frames(i, 1)
	c.out = wire.AppendSubscribe(c.out, e.users[fl.to].name, max(e.setup.Flows[at].Created, e.book.Delivered(at, fl.receiver(c))))
}

func (e *Engine) goLive(i int, now int64) {
	c := &e.conns[i]
	c.state, c.retry = live, 0
	e.handshakes--
	e.live++
	e.lastDrain = now
	e.report.Hello.Record(time.Duration(now - c.helloAt))
	if e.crash != nil {
		e.crash.onLive(i, c, now)
	}
	if e.setup.Browsers && c.user >= 0 {
		e.startBrowser(i, now)
	}
	if c.visitAt != 0 {
		e.onVisitDrained(i, now)
	}
	if c.user < 0 && e.probing() { // the last of them
		e.pingNext = now
	}
	for _, f := range e.reading[i] {
		e.sendRead(i, f)
	}
	for _, f := range c.flows {
		if fl := &e.flows[f]; fl.conn == int32(i) {
			fl.written = e.book.FirstUnanswered(int(f)) - 1
			e.pump(int(f), now)
		}
	}
}

// seen notes a seq, which only grows, on this connection and since the last.
func (e *Engine) seen(i int, f *wire.Frame) {
	c := &e.conns[i]
	if f.Seq <= c.lastSeq {
		e.book.Corrupt()
		e.problem("%s: a %v with seq %d after %d", e.name(i), f.Kind, f.Seq, c.lastSeq)
		return
	}
	c.lastSeq = f.Seq
}

// flowOf is the flow and number that an id of ours is of.
func (e *Engine) flowOf(id []byte) (f int, number uint64, ok bool) {
	global, number, ok := e.setup.Run.ParseID(id)
	f = int(global) - int(e.setup.FirstFlow)
	return f, number, ok && f >= 0 && f < len(e.flows)
}

func (e *Engine) onSent(i int, f *wire.Frame, now int64) {
	at, number, ok := e.flowOf(f.ID)
	if !ok || e.flows[at].conn != int32(i) || string(f.Conversation) != e.users[e.flows[at].to].name {
		e.book.Stray()
		e.problem("%s: received a sent frame for %q, which it did not send", e.name(i), f.ID)
		return
	}
	intended, last, first := e.book.Sent(at, number, f.Order, f.Duplicate && !e.setup.LeadersChange)
	if !first {
		e.problem("%s: received a second sent frame for message %d", e.name(i), number)
		return
	}
	fl := &e.flows[at]
	fl.inFlight--
	fl.tries = 0
	e.answered = now
	if intended >= e.mark {
		e.report.Sent.Record(time.Duration(now - intended))
		e.report.Attempt.Record(time.Duration(now - last))
	}
	e.pump(at, now)
}

func (e *Engine) onDeliver(i int, f *wire.Frame, now int64) {
	c := &e.conns[i]
	at, number, ok := e.flowOf(f.ID)
	if !ok {
		e.book.Stray()
		e.problem("%s: message %q is not from this run", e.name(i), f.ID)
		return
	}
	fl := &e.flows[at]
	from, to := &e.users[fl.user], &e.users[fl.to]
	r, peer := fl.receiver(c), to.name
	switch {
	case c.user == fl.to:
		peer = from.name
	case r >= 0: // a member
	case c.user == fl.user && fl.members == 0:
		r = to.n + int(c.slot)
	default:
		e.book.Stray()
		e.problem("%s: received an unexpected message from %s to %s", e.name(i), from.name, to.name)
		return
	}
	if string(f.From) != from.name || f.FromDevice != e.conns[fl.conn].number || string(f.Conversation) != peer || !e.intact(at, number, f.Payload) {
		e.book.Corrupt()
		e.problem("%s: message %d from %s is not what was sent", e.name(i), number, from.name)
	}
	intended, ok := e.book.Deliver(at, r, number, f.Order)
	if !ok {
		e.problem("%s: message %d from %s was delivered twice, or was never sent", e.name(i), number, from.name)
		return
	}
	e.arrived = now
	if e.crash != nil {
		e.crash.onDeliver(int(fl.conn), i, time.Duration(now-intended), now)
	}
	if idle := int64(e.setup.IdleAfter); idle > 0 && now-c.usedAt > idle {
		e.counts.woke++
	}
	c.usedAt = now
	if !e.offline(int(c.user)) {
		e.recent.Record(time.Duration(now - intended))
	}
	if intended >= e.mark && !e.offline(int(c.user)) {
		e.report.Delivered.Record(time.Duration(now - intended))
		if fl.members > 0 && e.book.ReachedAll(at, number) {
			e.report.Last.Record(time.Duration(now - intended))
		}
	}
	if e.drive != nil && e.drive.UntilReceipt {
		e.pump(at, now) // with several devices, the last delivery can follow the receipt
	}
	if f.Kind == wire.Post {
		return // a post is not acked
	}
	if c.user != fl.user {
		if e.setup.ReadAfter > 0 && number > e.setup.Unread && people.IsRead(at, number) {
			e.deferRead(i, at, f.Order, now)
		}
		if n := len(c.touched); n == 0 || c.touched[n-1] != int32(at) {
			c.touched = append(c.touched, int32(at))
		}
	}
	if e.setup.AckEach {
		e.ack(i)
		e.soil(i)
	}
}

func (e *Engine) intact(f int, number uint64, payload []byte) bool {
	return len(payload) == e.payloadSize(f, number) &&
		binary.BigEndian.Uint64(payload) == uint64(e.setup.FirstFlow)+uint64(f) && binary.BigEndian.Uint64(payload[8:]) == number &&
		bytes.Equal(payload[16:], e.filler[16:len(payload)])
}

func (e *Engine) onReceipt(i int, f *wire.Frame, now int64) {
	c := &e.conns[i]
	if string(f.By) == e.users[c.user].name {
		return // another device of its own has read
	}
	for _, at := range c.flows {
		fl := &e.flows[at]
		if e.users[fl.to].name != string(f.Conversation) {
			continue
		}
		before, was := e.book.Tally().BadReceipts, e.book.Marks(int(at))
		if fl.conn == int32(i) {
			e.book.Receipt(int(at), f.DeliveredTo, f.ReadTo, f.Undelivered, func(intended int64) {
				if intended >= e.mark && !fl.waits {
					e.report.Receipted.Record(time.Duration(now - intended))
				}
			})
			if e.drive != nil && e.drive.UntilReceipt {
				e.pump(int(at), now)
			}
		} else {
			e.book.Copy(int(at), e.users[fl.to].n+int(c.slot), f.DeliveredTo, f.ReadTo)
		}
		if e.book.Tally().BadReceipts != before {
			e.problem("%s: a receipt from %s reports delivered %d, read %d, %d ranges undelivered; earlier receipts reported %d and %d; the recipient acked %d and read %d",
				e.name(i), f.Conversation, f.DeliveredTo, f.ReadTo, f.Undelivered, was.Delivered, was.Read, was.Acked, was.Shown)
		}
		return
	}
	e.book.Stray()
	e.problem("%s: received a receipt for %q, a conversation that it does not send to", e.name(i), f.Conversation)
}

func (e *Engine) onError(i int, f *wire.Frame, now int64) {
	code := string(f.Code)
	if len(f.Reason) > 0 {
		code += "/" + string(f.Reason)
	}
	if string(f.Code) == "unauthenticated" {
		e.lose(i, closeError{codeTokenRefused, string(f.Message)})
		return
	}
	e.report.Codes[code]++
	if e.conns[i].state == greeting {
		e.lose(i, fmt.Errorf("hello was refused: %.60q: %.100q", code, f.Message))
		return
	}
	if len(f.ID) == 0 && f.Retryable && e.setup.ReadAfter > 0 {
		e.retryReads(i, now)
		return
	}
	if len(f.ID) == 0 {
		e.problem("%s: error %.60q: %.100q", e.name(i), code, f.Message)
		return
	}
	e.counts.errors++
	at, number, ok := e.flowOf(f.ID)
	if !ok || e.flows[at].conn != int32(i) {
		e.book.Stray()
		e.problem("%s: an error %s for %q, which it did not send", e.name(i), code, f.ID)
		return
	}
	fl := &e.flows[at]
	fl.inFlight--
	if !f.Retryable {
		e.problem("%s: message %d was refused permanently: %.60q: %.100q", e.name(i), number, code, f.Message)
		e.book.Refuse(at, number)
		e.pump(at, now)
		return
	}
	e.book.Defer(at, number)
	wait := int64(f.RetryAfterMs) * int64(time.Millisecond)
	if !fl.stalled {
		fl.stalled = true
		e.stalled = append(e.stalled, int32(at))
		if wait == 0 || string(f.Code) != "rate_limited" { // only a rate limit knows how long to wait
			wait = max(wait, backoff(e.rng, &fl.tries))
		}
	}
	fl.retryAt = max(fl.retryAt, now+wait)
}
