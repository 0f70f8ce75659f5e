package load

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/bench/load/latency"
)

// The times of a connection are those of the Go SDK.
const (
	backoffFirst, backoffMost = 500 * time.Millisecond, 30 * time.Second
	greetLimit                = 15 * time.Second // from the dial to welcome
	closeLimit                = 10 * time.Second // for the server to close after goAway or a close frame
	silentHeartbeats          = 2
)

// ReturnWithin is the longest that a device takes to come back to a server that works again.
const ReturnWithin = backoffMost + greetLimit

// sweepEvery is how often each connection is checked for a timeout.
const sweepEvery = time.Second

// sweptMax bounds the checks in that time, so that millions of connections take little CPU.
const sweptMax = 200_000

// Close codes of docs/protocol.md.
const (
	codeNormal       = 1000
	codeMalformed    = 4100
	codeTokenRefused = 4101
	codeUnlinked     = 4103
)

// closeError is the server's close frame.
type closeError struct {
	code   uint16
	reason string
}

func (c closeError) Error() string { return fmt.Sprintf("closed with %d %.80q", c.code, c.reason) }

// timer is a connection and the time at which something is due for it.
type timer struct {
	at   int64
	conn int32
}

func (e *Engine) span(s Span) (from, to int) {
	if s.To == 0 || s.To > len(e.users) {
		s.To = len(e.users)
	}
	if s.From >= s.To {
		return 0, 0
	}
	last := e.users[s.To-1]
	return e.users[s.From].first, last.first + last.n
}

// bringUp lists the span's connections to be dialled. Like an app that is opened, it ends every backoff.
func (e *Engine) bringUp(c Connect) {
	e.connect = c
	e.firstDial, e.lastDrain = 0, 0
	e.report.Hello = latency.New()
	for i := range e.later {
		e.later[i].at = 0
	}
	from, to := e.span(c.Span)
	for i := from; i < to; i++ {
		e.wish(i)
		e.conns[i].stay()
	}
	for _, i := range e.probes {
		e.wish(i)
	}
}

func (e *Engine) wish(i int) {
	if c := &e.conns[i]; !c.want {
		c.want, c.retry = true, 0
		e.wanted++
		e.queue = append(e.queue, int32(i))
	}
}

func (e *Engine) unwish(i int) {
	if c := &e.conns[i]; c.want {
		c.want, c.visitAt, c.leaveAt = false, 0, 0
		e.wanted--
	}
}

// cut closes the span's connections at once, the probes' not.
func (e *Engine) cut(c Cut) {
	from, to := e.span(c.Span)
	for i := from; i < to; i++ {
		switch {
		case !c.Crashed:
			e.unwish(i)
			e.drop(i)
		case e.conns[i].state == live && e.crash.isOnDeadNode(&e.conns[i]):
			e.lose(i, errCrashed)
		}
	}
}

// drop closes a connection without a close frame and forgets what was in flight.
func (e *Engine) drop(i int) {
	c := &e.conns[i]
	switch c.state {
	case off:
		return
	case closing:
	case live:
		e.live--
	default:
		e.handshakes--
	}
	e.loop.Close(c.id)
	delete(e.slow.latest, i)
	c.state, c.id, c.in, c.out, c.frames = off, 0, nil, nil, 0
	c.deadline, c.returnAt = 0, 0
	c.ackAt = 0 // the next hello carries the ack
	for _, f := range c.flows {
		if fl := &e.flows[f]; fl.conn == int32(i) {
			fl.inFlight, fl.stalled = 0, false
		}
	}
	if c.user < 0 {
		for k := range e.pings {
			if p := e.pings[k]; p.at != 0 && p.probe == i {
				e.waited(p) // its answer will never come
				e.pings[k] = ping{}
			}
		}
	}
}

// lose handles the end of a connection, or of an attempt to connect, and decides when the device returns.
func (e *Engine) lose(i int, why error) {
	c := &e.conns[i]
	state, returnAt := c.state, c.returnAt
	e.drop(i)
	if !c.want {
		return
	}

	closed, _ := errors.AsType[closeError](why)
	if strings.HasPrefix(closed.reason, "no hello in time") {
		closed.code = 0 // it is that of a refused token, although the server has seen none
	}
	switch {
	case state == closing:
		e.queue = append(e.queue, int32(i))
	case closed.code == codeTokenRefused && c.refresh != "" && c.tokenState != tokenRenewed:
		c.tokenState = tokenRefused
		e.later = append(e.later, timer{e.now() + backoff(e.rng, &c.retry), int32(i)})
	case closed.code == codeTokenRefused, closed.code == codeMalformed, closed.code == codeUnlinked:
		e.fatal = fmt.Sprintf("%s cannot connect: %v", e.name(i), why)
	case returnAt != 0:
		e.counts.sentAway++
		c.target = c.returnTo
		e.later = append(e.later, timer{returnAt, int32(i)})
	case state == live && e.crash.isOnDeadNode(c):
		e.crash.states[i] = away
		e.redial(i)
	case state == live:
		e.lost++
		if len(e.losses) < lossesMax {
			e.losses = append(e.losses, fmt.Sprintf("%s: %v", e.name(i), why))
		}
		e.redial(i)
	default:
		e.retries++
		e.failure = fmt.Sprintf("%s, %v: %v", e.setup.Targets[c.target].URL(), state, why)
		e.redial(i)
	}
}

// redial makes a device try another address after its backoff.
func (e *Engine) redial(i int) {
	c := &e.conns[i]
	c.target = e.nextTarget(c)
	e.later = append(e.later, timer{e.now() + backoff(e.rng, &c.retry), int32(i)})
}

// nextTarget returns a random other address at a first failure, so that a node's devices spread as
// those of the SDKs do. After that it returns the addresses in turn, so that each is tried.
func (e *Engine) nextTarget(c *conn) uint16 {
	targets, step := len(e.setup.Targets), 1
	if c.retry == 0 && targets > 1 {
		step += e.rng.IntN(targets - 1)
	}
	return uint16((int(c.target) + step) % targets)
}

// backoff returns the wait that docs/protocol.md asks for after so many failures, and counts one more.
func backoff(rng *rand.Rand, failures *uint8) int64 {
	half := int64(min(backoffFirst<<*failures, backoffMost) / 2)
	if backoffFirst<<*failures < backoffMost {
		*failures++
	}
	return half + rng.Int64N(half)
}

// onGoAway stops a device's sends. It returns when and where it was told to, once the server has closed.
// It ignores alternates that are not among the targets, so that load goes only where it was asked for.
func (e *Engine) onGoAway(i int, after time.Duration, alternates [][]byte, now int64) {
	c := &e.conns[i]
	c.returnAt, c.deadline = now+int64(after), now+int64(closeLimit)

	c.returnTo = e.nextTarget(c)
	for _, url := range alternates {
		if k := endpoint.Find(e.setup.Targets, string(url)); k >= 0 {
			c.returnTo = uint16(k)
			return
		}
	}
}

// sweep checks some connections for a timeout, so that no round is long.
func (e *Engine) sweep(now int64) {
	n := min(now-e.sweptAt, int64(sweepEvery)) * int64(min(len(e.conns), sweptMax)) / int64(sweepEvery)
	if n == 0 {
		return
	}
	e.sweptAt = now
	for range n {
		e.swept = (e.swept + 1) % len(e.conns)
		switch c := &e.conns[e.swept]; {
		case c.state == off:
		case c.deadline != 0 && now > c.deadline:
			e.lose(e.swept, errors.New("the request timed out"))
		case e.setup.isSimulated(c): // its worker may run at idle priority, and a browser times its own pings
		case c.deadline == 0 && e.heartbeat > 0 && now-c.heardAt > int64(silentHeartbeats*e.heartbeat):
			e.lose(e.swept, errors.New("silent for two heartbeats"))
		}
	}
}

// dialDue opens what may be opened now.
func (e *Engine) dialDue(now int64) {
	kept := e.later[:0]
	for _, r := range e.later {
		if r.at <= now {
			e.queue = append(e.queue, r.conn)
		} else {
			kept = append(kept, r)
		}
	}
	e.later = kept
	n := 0
	for n < len(e.queue) && e.handshakes < max(e.connect.AtOnce, 1) {
		i := int(e.queue[n])
		n++
		if c := &e.conns[i]; c.want && c.state == off {
			e.dial(i, now)
		}
	}
	e.queue = e.queue[n:] // not moved to the front: it may be a million
}

func (e *Engine) dial(i int, now int64) {
	c := &e.conns[i]
	e.dials++
	if e.firstDial == 0 {
		e.firstDial = now
	}
	c.state, c.deadline = upgrading, now+int64(greetLimit)
	e.handshakes++
	switch {
	case c.tokenState == tokenRefused:
		e.renewToken(i)
	case e.setup.Targets[c.target].TLS:
		e.dialTLS(i)
	default:
		id, err := e.attach(i)
		e.attached(i, id, err)
	}
}

func (s *Setup) isSimulated(c *conn) bool { return s.Network != "" && c.user >= 0 }
