package core

import (
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// The close codes of docs/protocol.md that the client treats specially.
const (
	codeGoingAway       = 1001
	codeRestart         = 1012
	codeUnavailable     = 1013
	codeMalformed       = 4100
	codeUnauthenticated = 4101
	codeDisplaced       = 4102
	codeUnlinked        = 4103
)

// The low bits of a ref hold the frame's kind, because an error frame carries only
// the ref.
const (
	refHello uint32 = iota + 1
	refSend
	refAck
	refRead
	refTyping
	refWatch
	refSignal
	refPing
	refSubscribe
	refKinds = 16
)

var refNames = [refKinds]string{refHello: "hello", refSend: "send", refAck: "ack", refRead: "read", refTyping: "typing", refWatch: "watch", refSignal: "signal", refPing: "ping"}

// session is what is known of one connection after welcome.
type session struct {
	since     time.Time
	lastSeen  time.Time
	pinged    bool
	probe     time.Time // Wake wants a sign of life until then
	heartbeat time.Duration
	drained   bool
	delivered uint64 // highest seq that this connection brought, or hello.acked
	acked     uint64
	ref       uint32
	bucket    float64
	filled    time.Time
	watchAt   time.Time // when to resend watch
	paced     bool      // goAway has asked for pacedWait
	drafts    []Typing  // that wait for their turn
}

// connection decides when and where to connect, and tells the other parts when a session begins or ends.
type connection struct {
	clock *Clock

	env      *env
	auth     *auth
	outbox   *outbox
	inbox    *inbox
	reads    *reads
	channels *channels

	state state
	why   StopReason
	err   error // why it is not online
	phase Phase // as last reported

	id             uint64 // the Conn of inputs and effects
	retryAt        time.Time
	deadline       time.Time // greeting, leaving
	attempts       int
	alternates     []string
	endpoints      endpoints
	awayUntil      time.Time
	node           string
	lateHelloUntil time.Time
	session        session
	limits         *clientpb.Limits
	watch          []string
	history        bool // the server keeps it
	keepsOrder     bool // the server takes Send.keep_order
	checksDevice   bool // the server accepts Send.known_device
	timeToLive     time.Duration
	cannot         Rules
}

// connect takes the next step towards a connection.
func (c *connection) connect() {
	switch means := c.auth.method(); {
	case means != 0:
		c.auth.getToken(means)
		c.become(asking)
	case c.auth.device.Token == "":
		c.stop(Unauthenticated, errors.New("there is neither a token nor a password"))
	default:
		c.dial()
	}
}

func (c *connection) dial() {
	c.id++
	c.auth.used = c.auth.device.Token
	c.deadline = c.env.now.Add(greetLimit)
	c.session = session{}
	alternate := ""
	if len(c.alternates) > 0 {
		alternate, c.alternates = c.alternates[0], c.alternates[1:]
	}
	c.endpoints.at = alternate
	c.env.do(Dial{Conn: c.id, Alternate: alternate})
	c.become(dialling)
}

func (c *connection) hello() {
	c.env.write(true)
	c.session.delivered = c.inbox.cursor
	c.session.acked = c.inbox.cursor
	hello := &clientpb.Hello{Token: c.auth.used, Client: c.env.cfg.ClientName, Acked: c.inbox.cursor}
	if c.env.cfg.Heartbeat > 0 {
		hello.Heartbeat = durationpb.New(c.env.cfg.Heartbeat)
	}
	c.sendFrame(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Hello{Hello: hello}}, refHello)
	c.state = greeting
}

// sendFrame sends a frame and returns its ref.
func (c *connection) sendFrame(f *clientpb.ClientFrame, kind uint32) uint32 {
	c.session.ref++
	f.Ref = c.session.ref*refKinds + kind
	c.env.do(SendFrame{Conn: c.id, Frame: f})
	return f.Ref
}

// Clock is what both clocks showed at a welcome.
type Clock struct{ Local, Server time.Time }

// Clock returns nil before the first welcome.
func (m *Machine) Clock() *Clock { return m.conn.clock }

func (c *connection) welcome(w *clientpb.Welcome) {
	if c.state != greeting {
		return
	}
	s := &c.session
	s.since, s.lastSeen, s.filled = c.env.now, c.env.now, c.env.now
	s.heartbeat = w.GetHeartbeat().AsDuration()
	s.bucket = float64(w.GetLimits().GetSends().GetBurst())
	c.limits, c.node, c.history = w.GetLimits(), w.GetNode(), w.GetHistory()
	c.cannot, c.keepsOrder, c.timeToLive = rulesOf(w.GetCannot()), w.GetKeepsOrder(), w.GetTimeToLive().AsDuration()
	c.checksDevice = w.GetChecksKnownDevice()
	c.clock = &Clock{Local: c.env.now, Server: time.UnixMilli(int64(w.GetTime() >> 16))}
	if c.auth.device.User != "" && c.auth.device.User != w.GetUser() {
		c.stop(Unauthenticated, fmt.Errorf("the token belongs to %s, but the store belongs to %s", w.GetUser(), c.auth.device.User))
		return
	}
	if c.auth.device.User != w.GetUser() || c.auth.device.Device != w.GetDevice() {
		c.auth.adoptDevice(w.GetUser(), w.GetDevice())
	}
	c.auth.adjustRenewal()
	c.auth.refusals, c.err = 0, nil
	c.awayUntil, c.alternates = time.Time{}, nil
	c.become(online)
	c.listNodes()
	c.sendWatch()
	c.channels.resubscribe()
	c.outbox.ready(c.env.now)
}

func (c *connection) markAlive() {
	c.session.lastSeen, c.session.pinged, c.session.probe = c.env.now, false, time.Time{}
}

// wake handles a possible network change. It shortens the backoff, or probes the open
// connection instead of waiting for a heartbeat timeout.
func (c *connection) wake() {
	switch {
	case c.state == backoff:
		if soon := c.env.now.Add(c.jitter()); soon.Before(c.retryAt) {
			c.retryAt = soon
		}
	case c.state == online && c.session.probe.IsZero() && !c.inbox.held:
		c.session.pinged, c.session.probe = true, c.env.now.Add(probeLimit)
		c.sendPing()
	}
}

func (c *connection) sendPing() (ref uint32) {
	return c.sendFrame(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Ping{Ping: &clientpb.Ping{}}}, refPing)
}

// silenceDeadline is when to ping a silent server, or give up on it.
func (c *connection) silenceDeadline() time.Time {
	s := &c.session
	switch {
	case s.heartbeat <= 0 || c.inbox.held:
		return time.Time{}
	case !s.pinged:
		return s.lastSeen.Add(s.heartbeat + s.heartbeat/4)
	case !s.probe.IsZero():
		return s.probe
	default:
		return s.lastSeen.Add(silentAfter * s.heartbeat)
	}
}

func (c *connection) onSilence() {
	if !c.session.pinged {
		c.session.pinged = true
		c.sendPing()
		return
	}
	c.drop("the server missed its heartbeats")
}

// drop ends a connection that is of no use, and does not wait for its end.
func (c *connection) drop(why string) {
	c.env.do(Hangup{Conn: c.id, Reason: why})
	c.lost(0, errors.New(why))
}

// pacedWait in a goAway means that the node spreads its clients over time, so they need no random wait.
const pacedWait = time.Millisecond

// goAway stops new sends, and notes when and where to reconnect.
func (c *connection) goAway(g *clientpb.GoAway) {
	if c.state != online {
		return
	}
	wait := time.Duration(g.GetReconnectAfterMs()) * time.Millisecond
	c.awayUntil, c.session.paced = c.env.now.Add(wait), wait == pacedWait
	c.alternates = g.GetAlternates()
	c.deadline = c.env.now.Add(leaveLimit)
	c.err = fmt.Errorf("the server sent goAway: %s", g.GetReason())
	c.become(leaving)
}

// lost decides what follows the end of a connection.
func (c *connection) lost(code int, err error) {
	lived, paced := !c.session.since.IsZero(), c.session.paced
	if code == codeDisplaced && c.env.now.Before(c.lateHelloUntil) {
		// This client's own hello, from a connection that it abandoned, may have
		// arrived late and displaced this one. Try once more.
		c.lateHelloUntil, code = time.Time{}, 0
	}
	calm := lived && c.env.now.Sub(c.session.since) >= stableAfter
	c.disconnected()
	c.err = err
	if calm || lived && code != codeUnavailable {
		c.attempts = 0
	}
	switch {
	case code == codeDisplaced:
		c.state = backoff
		c.stop(Displaced, err)
	case code == codeUnlinked && !lived && c.auth.methodWithoutToken() == ByRefresh:
		c.auth.unauthenticated(err, lived) // the answer to the refresh token says whether the server has only lost the device
	case code == codeUnlinked:
		c.state = backoff
		c.auth.unlinked(NoToken{Lost: !lived, Err: err})
	case code == codeUnauthenticated:
		c.auth.unauthenticated(err, lived)
	case code >= codeMalformed && code < codeMalformed+100: // including unknown ones: 41xx is permanent
		c.state = backoff
		c.stop(Malformed, err)
	case paced:
		c.chooseNextNode(code, lived)
		c.retryAfter(pacedWait)
	default:
		c.chooseNextNode(code, lived)
		c.retryAfter(c.pause(code))
	}
}

// disconnected forgets what ended with the connection.
func (c *connection) disconnected() {
	if c.state == greeting {
		c.lateHelloUntil = c.env.now.Add(lateHelloTimeout)
	}
	c.inbox.unhold()
	c.inbox.lagging = false // the next connection begins at the cursor
	c.outbox.unanswered()
	c.reads.markUnsent()
	c.session = session{}
	c.id++ // ignore late input from the old connection
}

// pause is the time until the next attempt.
func (c *connection) pause(code int) time.Duration {
	wait := c.backoff()
	if code == codeGoingAway || code == codeRestart || code == 0 || !c.awayUntil.IsZero() {
		if left := c.awayUntil.Sub(c.env.now); left > 0 {
			return left + c.jitter()
		}
	}
	return wait
}

// backoff returns a random wait up to a limit that doubles with each attempt (full
// jitter).
func (c *connection) backoff() time.Duration {
	bound := c.env.cfg.MaxBackoff
	if c.attempts < 30 {
		bound = min(bound, c.env.cfg.Backoff<<c.attempts)
	}
	c.attempts++
	return time.Duration(float64(bound) * c.env.roll)
}

// jitter returns a short random wait, for an attempt whose cause may have reached many clients at once.
func (c *connection) jitter() time.Duration {
	return time.Duration(float64(min(c.env.cfg.Backoff, jitterLimit)) * c.env.roll)
}

func (c *connection) retryAfter(d time.Duration) {
	c.retryAt = c.env.now.Add(d)
	c.become(backoff)
	c.env.do(Log{Text: "not connected", Err: c.err, Wait: d})
}

// helloRefused handles the one refusal that a client can fix: a cursor ahead of the
// server, which was restored or replaced. The remembered ids still keep messages
// from being shown twice.
func (c *connection) helloRefused(e *clientpb.Error) {
	err := fmt.Errorf("hello: %s %s: %s", e.GetCode(), e.GetReason(), e.GetMessage())
	if !e.GetRetryable() && e.GetCode() == "invalid_argument" && c.inbox.cursor > 0 {
		c.inbox.rewind()
	}
	c.env.do(Hangup{Conn: c.id, Reason: "hello was refused"})
	c.lost(0, err)
}

// ephemeral sends what is not stored, if there is a connection to carry it.
func (c *connection) ephemeral(f *clientpb.ClientFrame, kind uint32) {
	if c.state != online {
		c.env.do(Done{Err: ErrOffline})
		return
	}
	c.sendFrame(f, kind)
	c.env.do(Done{})
}

func (c *connection) sendWatch() {
	c.session.watchAt = time.Time{}
	if c.state != online || c.watch == nil {
		return
	}
	c.sendFrame(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Watch{Watch: &clientpb.Watch{Users: c.watch}}}, refWatch)
}

// Status of the machine.
func (m *Machine) Status() Status { return m.conn.status() }

func (c *connection) status() Status {
	s := Status{Phase: c.phaseNow(), Reason: c.why, User: c.auth.device.User, Device: c.auth.device.Device, Node: c.node, Unsent: c.outbox.undecided, Limits: c.limits, History: c.history, Cannot: c.cannot}
	s.Erasures = c.auth.device.Erasures
	if s.User == "" {
		s.User = c.env.cfg.User
	}
	if s.Phase != Online {
		s.Err = c.err
	}
	if s.Phase == Waiting {
		s.RetryAt = c.retryAt
	}
	return s
}

func (c *connection) phaseNow() Phase {
	switch c.state {
	case backoff:
		return Waiting
	case online, leaving:
		return Online
	case stopped:
		return Stopped
	default:
		return Connecting
	}
}

// become is the only way to another state.
func (c *connection) become(s state) {
	c.state = s
	if p := c.phaseNow(); p != c.phase {
		c.phase = p
		c.inbox.ephemeralEvent(&Changed{Status: c.status()})
	}
}

// stop stops the machine permanently. Events in the inbox may still be fetched.
func (c *connection) stop(why StopReason, err error) {
	if c.state == stopped {
		return
	}
	if c.state >= dialling {
		c.env.do(Hangup{Conn: c.id, Orderly: why == Closed && c.state >= online, Reason: "closed"})
	}
	c.inbox.unhold()
	c.inbox.lagging = false // the next run fetches the dropped entries
	if why == StoreBroken { // nothing can be noted as taken any more
		c.inbox.clear()
		c.inbox.current, c.inbox.lent = nil, nil
	}
	c.why, c.err = why, err
	c.become(stopped)
	c.outbox.release(fmt.Errorf("%w", ErrStopped))
	c.env.do(Stop{Reason: why, Err: err})
}
