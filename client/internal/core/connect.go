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

// NeedsLogin reports that there is no device yet, and a password to link one.
func (m *Machine) NeedsLogin() bool { return m.authMethod() == ByLogin }

// Bearer is the token in force; empty where none is known.
func (m *Machine) Bearer() string { return m.device.Token }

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

// authMethod returns how to get a token, or 0 if none is needed or possible.
func (m *Machine) authMethod() AuthMethod {
	switch {
	case m.device.Token != "":
		return 0 // also when it seems to have run out: the server's clock decides, by 4101
	case m.cfg.HasSource:
		return BySource
	case m.device.Refresh != "":
		return ByRefresh
	case m.cfg.HasPassword && m.device.Device == 0:
		return ByLogin
	case m.cfg.HasPassword:
		return ByPassword
	default:
		return 0
	}
}

func (m *Machine) getToken(means AuthMethod) {
	m.asked = means
	get := GetToken{Method: means, Device: m.device.Device, Token: m.device.Token}
	if means == ByRefresh {
		get.Refresh = m.device.Refresh
	}
	m.do(get)
}

// token stores a token for the next connection.
func (m *Machine) token(in Token) {
	fresh := in.Device != 0 && in.Device != m.device.Device
	if fresh {
		m.resetCursor()
	}
	if in.Device == 0 {
		in.User, in.Device = m.device.User, m.device.Device
	}
	if !fresh && in.Refresh == "" {
		in.Refresh = m.device.Refresh
	}
	m.device = device{User: in.User, Device: in.Device, Token: in.Token, Issued: m.now, Refresh: in.Refresh}
	if in.Life > 0 {
		m.device.Expires = m.now.Add(in.Life)
	}
	m.renewing = false
	m.planRenewal()
	if !m.cfg.HasSource {
		m.write(true, m.device.record())
	}
	if m.state == asking {
		m.dial()
	}
}

// noToken backs off, or stops if the refusal is permanent.
func (m *Machine) noToken(in NoToken) {
	if in.Method == ByToken {
		m.renewing = false
		m.renewAt = time.Time{}
		if in.Gone {
			m.unlinked(in.Err)
		} else if !in.Refused {
			m.renewAt = m.now.Add(max(in.After, renewPause, m.device.Expires.Sub(m.now)/8))
		}
		return
	}
	if m.state != asking {
		return
	}
	switch {
	case in.Gone:
		m.unlinked(in.Err)
	case in.Refused && in.Method == ByRefresh && m.cfg.HasPassword:
		m.device.Refresh = ""
		m.connect()
	case in.Refused:
		m.stop(Unauthenticated, in.Err)
	default:
		m.err = in.Err
		m.retryAfter(max(in.After, m.backoff()))
	}
}

// planRenewal puts renewal somewhere between 70% and 90% of a token's life, so
// that devices linked together do not come back together.
func (m *Machine) planRenewal() {
	m.renewAt = time.Time{}
	d := m.device
	if m.cfg.HasSource || d.Token == "" || d.Expires.IsZero() {
		return
	}
	life := d.Expires.Sub(d.Issued)
	m.renewAt = d.Issued.Add(time.Duration(float64(life) * (0.7 + 0.2*m.roll)))
	if soonest := m.now.Add(renewPause); m.renewAt.Before(soonest) || d.Issued.After(m.now) {
		m.renewAt = soonest // whatever the clocks say
	}
}

// adjustRenewal moves the renewal earlier by the time that the computer was
// suspended. The monotonic clock stopped meanwhile, but the token kept aging.
func (m *Machine) adjustRenewal() {
	if left := m.renewAt.Round(0).Sub(m.now); !m.renewAt.IsZero() && left < m.renewAt.Sub(m.now) {
		m.renewAt = m.now.Add(max(left, renewPause))
	}
}

// renew uses the current token to get a new one, while the connection stays open.
func (m *Machine) renew() {
	m.renewAt = time.Time{}
	if !m.renewing {
		m.renewing = true
		m.getToken(ByToken)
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

// adoptDevice records the device that welcome names. An external token does not tell
// the client which one it is.
func (m *Machine) adoptDevice(user string, number uint32) {
	if m.device.Device != 0 {
		m.resetCursor()
		m.device.Refresh = ""
	}
	m.device.User, m.device.Device = user, number
	d := m.device
	if m.cfg.HasSource {
		d.Token, d.Expires, d.Issued = "", time.Time{}, time.Time{}
	}
	m.write(true, d.record())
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

// unauthenticated handles a refused token. It reconnects at once if it already has a
// newer one, and otherwise gets one.
func (m *Machine) unauthenticated(err error) {
	m.err = err
	m.refusals++
	m.state = asking
	switch {
	case m.refusals > tokenTries:
		m.stop(Unauthenticated, err)
	case m.device.Token != m.used:
		m.dial() // a fresh one came while the old one was in use
	case m.cfg.HasSource || m.cfg.HasPassword || m.device.Refresh != "":
		m.device.Token = ""
		m.retryAfter(m.tokenRetryDelay())
	default:
		m.stop(Unauthenticated, err)
	}
}

// tokenRetryDelay is 0 after the first refusal, which is normally just an expired
// token.
func (m *Machine) tokenRetryDelay() time.Duration {
	if m.refusals == 1 {
		return 0
	}
	return m.backoff()
}

// unlinked forgets the device, so that opening the store again links a new one.
func (m *Machine) unlinked(err error) {
	m.resetCursor()
	m.device = device{User: m.device.User}
	m.write(true, m.device.record())
	m.stop(Unlinked, err)
}

// resetCursor drops the cursor and read marks, which belong to the previous device.
func (m *Machine) resetCursor() {
	m.inbox.forget(m)
	m.reads.forget(m)
}
