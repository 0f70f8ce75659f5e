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
	reads     map[uint32]string
}

// connect takes the next step towards a connection.
func (m *Machine) connect() {
	switch means := m.authMethod(); {
	case means != 0:
		m.getToken(means)
		m.become(asking)
	case m.device.Token == "":
		m.stop(Unauthenticated, errors.New("there is neither a token nor a password"))
	default:
		m.dial()
	}
}

func (m *Machine) dial() {
	m.conn++
	m.used = m.device.Token
	m.deadline = m.now.Add(greetLimit)
	m.session = session{}
	alternate := ""
	if len(m.alternates) > 0 {
		alternate, m.alternates = m.alternates[0], m.alternates[1:]
	}
	m.endpoints.at = alternate
	m.do(Dial{Conn: m.conn, Alternate: alternate})
	m.become(dialling)
}

func (m *Machine) hello() {
	m.write(true)
	m.session.delivered = m.inbox.cursor
	m.session.acked = m.inbox.cursor
	hello := &clientpb.Hello{Token: m.used, Client: m.cfg.ClientName, Acked: m.inbox.cursor}
	if m.cfg.Heartbeat > 0 {
		hello.Heartbeat = durationpb.New(m.cfg.Heartbeat)
	}
	m.sendFrame(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Hello{Hello: hello}}, refHello)
	m.state = greeting
}

// sendFrame sends a frame and returns its ref.
func (m *Machine) sendFrame(f *clientpb.ClientFrame, kind uint32) uint32 {
	m.session.ref++
	f.Ref = m.session.ref*refKinds + kind
	m.do(SendFrame{Conn: m.conn, Frame: f})
	return f.Ref
}

func (m *Machine) welcome(w *clientpb.Welcome) {
	if m.state != greeting {
		return
	}
	s := &m.session
	s.since, s.lastSeen, s.filled = m.now, m.now, m.now
	s.heartbeat = w.GetHeartbeat().AsDuration()
	s.bucket = float64(w.GetLimits().GetSends().GetBurst())
	s.reads = map[uint32]string{}
	m.limits, m.node = w.GetLimits(), w.GetNode()
	if m.device.User != "" && m.device.User != w.GetUser() {
		m.stop(Unauthenticated, fmt.Errorf("the token belongs to %s, but the store belongs to %s", w.GetUser(), m.device.User))
		return
	}
	if m.device.User != w.GetUser() || m.device.Device != w.GetDevice() {
		m.adoptDevice(w.GetUser(), w.GetDevice())
	}
	m.adjustRenewal()
	m.refusals, m.err = 0, nil
	m.awayUntil, m.alternates = time.Time{}, nil
	m.become(online)
	m.listNodes()
	m.sendWatch()
	m.resubscribe()
	m.outbox.ready(m.now)
}

func (m *Machine) markAlive() {
	m.session.lastSeen, m.session.pinged, m.session.probe = m.now, false, time.Time{}
}

// wake handles a possible network change. It connects now, or probes the open
// connection instead of waiting for a heartbeat timeout.
func (m *Machine) wake() {
	switch {
	case m.state == backoff:
		m.connect()
	case m.state == online && m.session.probe.IsZero() && !m.inbox.held:
		m.session.pinged, m.session.probe = true, m.now.Add(probeLimit)
		m.sendPing()
	}
}

func (m *Machine) sendPing() {
	m.sendFrame(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Ping{Ping: &clientpb.Ping{}}}, refPing)
}

// silenceDeadline is when to ping a silent server, or give up on it.
func (m *Machine) silenceDeadline() time.Time {
	s := &m.session
	switch {
	case s.heartbeat <= 0 || m.inbox.held:
		return time.Time{}
	case !s.pinged:
		return s.lastSeen.Add(s.heartbeat + s.heartbeat/4)
	case !s.probe.IsZero():
		return s.probe
	default:
		return s.lastSeen.Add(silentAfter * s.heartbeat)
	}
}

func (m *Machine) onSilence() {
	if !m.session.pinged {
		m.session.pinged = true
		m.sendPing()
		return
	}
	m.drop("the server missed its heartbeats")
}

// drop ends a connection that is of no use, and does not wait for its end.
func (m *Machine) drop(why string) {
	m.do(Hangup{Conn: m.conn, Reason: why})
	m.lost(0, errors.New(why))
}

// goAway stops new sends, and notes when and where to reconnect.
func (m *Machine) goAway(g *clientpb.GoAway) {
	if m.state != online {
		return
	}
	m.awayUntil = m.now.Add(time.Duration(g.GetReconnectAfterMs()) * time.Millisecond)
	m.alternates = g.GetAlternates()
	m.deadline = m.now.Add(leaveLimit)
	m.err = fmt.Errorf("the server sent goAway: %s", g.GetReason())
	m.become(leaving)
}

// lost decides what follows the end of a connection.
func (m *Machine) lost(code int, err error) {
	lived := !m.session.since.IsZero()
	if code == codeDisplaced && m.now.Before(m.lateHelloUntil) {
		// This client's own hello, from a connection that it abandoned, may have
		// arrived late and displaced this one. Try once more.
		m.lateHelloUntil, code = time.Time{}, 0
	}
	calm := lived && m.now.Sub(m.session.since) >= stableAfter
	m.disconnected()
	m.err = err
	if calm || lived && code != codeUnavailable {
		m.attempts = 0
	}
	switch {
	case code == codeDisplaced:
		m.state = backoff
		m.stop(Displaced, err)
	case code == codeUnlinked:
		m.state = backoff
		m.unlinked(err)
	case code == codeUnauthenticated:
		m.unauthenticated(err)
	case code >= codeMalformed && code < codeMalformed+100: // including unknown ones: 41xx is permanent
		m.state = backoff
		m.stop(Malformed, err)
	default:
		m.chooseNextNode(code, lived)
		m.retryAfter(m.pause(code))
	}
}

// disconnected forgets what ended with the connection.
func (m *Machine) disconnected() {
	if m.state == greeting {
		m.lateHelloUntil = m.now.Add(lateHelloTimeout)
	}
	m.inbox.unhold()
	m.inbox.lagging = false // the next connection begins at the cursor
	m.outbox.unanswered()
	m.reads.markUnsent(m)
	m.session = session{}
	m.conn++ // ignore late input from the old connection
}

// pause is the time until the next attempt.
func (m *Machine) pause(code int) time.Duration {
	wait := m.backoff()
	if code == codeGoingAway || code == codeRestart || code == 0 || !m.awayUntil.IsZero() {
		if left := m.awayUntil.Sub(m.now); left > 0 {
			return left
		}
	}
	return wait
}

// backoff returns a random wait up to a limit that doubles with each attempt (full
// jitter).
func (m *Machine) backoff() time.Duration {
	bound := m.cfg.MaxBackoff
	if m.attempts < 30 {
		bound = min(bound, m.cfg.Backoff<<m.attempts)
	}
	m.attempts++
	return time.Duration(float64(bound) * m.roll)
}

func (m *Machine) retryAfter(d time.Duration) {
	m.retryAt = m.now.Add(d)
	m.become(backoff)
	m.do(Log{Text: "not connected", Err: m.err, Wait: d})
}

// helloRefused handles the one refusal that a client can fix: a cursor ahead of the
// server, which was restored or replaced. The remembered ids still keep messages
// from being shown twice.
func (m *Machine) helloRefused(e *clientpb.Error) {
	err := fmt.Errorf("hello: %s %s: %s", e.GetCode(), e.GetReason(), e.GetMessage())
	if !e.GetRetryable() && e.GetCode() == "invalid_argument" && m.inbox.cursor > 0 {
		m.inbox.rewind(m)
	}
	m.do(Hangup{Conn: m.conn, Reason: "hello was refused"})
	m.lost(0, err)
}

// ephemeral sends what is not stored, if there is a connection to carry it.
func (m *Machine) ephemeral(f *clientpb.ClientFrame, kind uint32) {
	if m.state != online {
		m.do(Done{Err: ErrOffline})
		return
	}
	m.sendFrame(f, kind)
	m.do(Done{})
}

func (m *Machine) sendWatch() {
	m.session.watchAt = time.Time{}
	if m.state != online || m.watch == nil {
		return
	}
	m.sendFrame(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Watch{Watch: &clientpb.Watch{Users: m.watch}}}, refWatch)
}

// Status of the machine.
func (m *Machine) Status() Status {
	s := Status{Phase: m.phaseNow(), Reason: m.why, User: m.device.User, Device: m.device.Device, Node: m.node, Unsent: m.outbox.undecided, Limits: m.limits}
	if s.User == "" {
		s.User = m.cfg.User
	}
	if s.Phase != Online {
		s.Err = m.err
	}
	if s.Phase == Waiting {
		s.RetryAt = m.retryAt
	}
	return s
}

func (m *Machine) phaseNow() Phase {
	switch m.state {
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
func (m *Machine) become(s state) {
	m.state = s
	if p := m.phaseNow(); p != m.phase {
		m.phase = p
		m.ephemeralEvent(&Changed{Status: m.Status()})
	}
}

// stop stops the machine permanently. Events in the inbox may still be fetched.
func (m *Machine) stop(why StopReason, err error) {
	if m.state == stopped {
		return
	}
	if m.state >= dialling {
		m.do(Hangup{Conn: m.conn, Orderly: why == Closed && m.state >= online, Reason: "closed"})
	}
	m.inbox.unhold()
	m.inbox.lagging = false // the next run fetches the dropped entries
	if why == StoreBroken { // nothing can be noted as taken any more
		m.inbox.clear()
		m.inbox.current = nil
	}
	m.why, m.err = why, err
	m.become(stopped)
	m.release(fmt.Errorf("%w", ErrStopped))
	m.do(Stop{Reason: why, Err: err})
}
