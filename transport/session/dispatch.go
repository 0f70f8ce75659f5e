package session

import (
	"cmp"
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Message handles one WebSocket message; enc is the encoding that its opcode implies. It does
// not keep data.
func (g *Gateway) Message(conn uint64, enc frames.Encoding, data []byte) {
	if r, ref := g.pings.heartbeatOf(conn, enc, data); r != nil {
		g.pings.answerHibernated(r, ref)
		return
	}

	s := g.table.find(conn)
	if s == nil || s.ended() {
		return
	}
	g.readClock()
	if enc != s.enc {
		g.throttle.charge(s, len(data), 0, true)
		g.close(s, CloseMalformed, "the subprotocol's messages are "+map[frames.Encoding]string{frames.JSON: "text", frames.Protobuf: "binary"}[s.enc])
		return
	}
	m := frames.Message{Encoding: enc, Rest: data}
	if g.decode(s, &m) {
		g.throttle.postpone(s, m)
	}
}

// decode handles as much of a message as one turn allows, and reports whether some is left.
func (g *Gateway) decode(s *session, m *frames.Message) (more bool) {
	size, count, anyBroken := len(m.Rest), 0, false
	err := g.decoder.Decode(m, func(f *clientpb.ClientFrame, broken *nodepb.Fault) error {
		count++
		anyBroken = anyBroken || broken != nil
		return g.receive(s, f, broken)
	})
	if err != nil {
		m.Rest = nil
	}
	if err != nil || size > anonymousBytes || g.decoder.Tokens() > anonymousTokens {
		g.tokens.finishNow(s) // what follows depends on whether the hello is valid
	}
	g.throttle.charge(s, size-len(m.Rest), count+g.decoder.Tokens()/tokensPerFrame, anyBroken || err != nil && !errors.Is(err, errClosing))
	switch {
	case err != nil:
		g.malformed(s, err)
	case s.state == awaitingHello && g.decoder.Tokens() > anonymousTokens:
		g.close(s, CloseMalformed, "the message is too long and contains no valid hello")
	}
	return len(m.Rest) > 0 && !s.ended()
}

// anonymousTokens bounds a message without a valid hello, for which no device can be charged.
// It is many times the size of a hello.
const anonymousTokens = limits.FrameTokens / 4

// anonymousBytes is the largest message whose hello waits for the worker: the longest token, and the other fields.
const anonymousBytes = limits.Token + 1<<10

// malformed closes a session whose message could not be decoded.
func (g *Gateway) malformed(s *session, err error) {
	var malformed *frames.MalformedError
	switch {
	case errors.Is(err, errClosing):
	case errors.As(err, &malformed):
		g.close(s, CloseMalformed, malformed.Reason)
	default:
		g.log.Error("cannot decode a message; closing the session", "err", err)
		g.close(s, CloseMalformed, "the message could not be read")
	}
}

// errClosing ends the decoding of a message whose session has ended.
var errClosing = errors.New("session is closing")

// receive dispatches a frame, or holds it while the session waits for welcome or for sends in
// flight. Frames stay in order.
func (g *Gateway) receive(s *session, f *clientpb.ClientFrame, broken *nodepb.Fault) error {
	g.tokens.before(s, f)
	if s.ended() {
		return errClosing
	}
	if s.state == attaching || s.active != nil && len(s.active.held) > 0 || g.sender.atLimit(s, f, broken) {
		a := g.activity(s)
		read := cmp.Or(g.reading, g.clock())
		a.held = append(a.held, heldFrame{proto.CloneOf(f), broken, read})
		g.deadlines.add(deadline{conn: s.conn, tag: heldTag, at: read})
		g.conns.Read(s.conn, Pause)
		return nil
	}
	g.dispatch(s, f, broken)
	return nil
}

// releaseHeld dispatches the held frames that no longer have to wait.
func (g *Gateway) releaseHeld(s *session) {
	a := s.active
	if a == nil || len(a.held) == 0 || s.leaving {
		return
	}
	for len(a.held) > 0 && s.state != closing && s.state != attaching && !g.sender.atLimit(s, a.held[0].frame, a.held[0].fault) {
		h := a.held[0]
		a.held[0] = heldFrame{}
		a.held = a.held[1:]
		g.reading = h.read
		g.dispatch(s, h.frame, h.fault)
		g.reading = 0
	}
	if len(a.held) == 0 && s.state != closing {
		a.held = nil
		g.throttle.resume(s)
	}
}

type heldFrame struct {
	frame *clientpb.ClientFrame
	fault *nodepb.Fault
	read  int64 // see env.clock
}

// dispatch passes a client frame to its handler. broken is set if the frame does not fit the
// schema.
func (g *Gateway) dispatch(s *session, f *clientpb.ClientFrame, broken *nodepb.Fault) {
	g.metrics.FramesIn.Inc()
	if s.state == awaitingHello {
		g.handshake.frame(s, f, broken)
		return
	}
	if g.activity(s).frames.take(g.clock(), 1, g.cfg.Limits.Frames) > 0 {
		broken = fault.New(fault.RateLimited, "", "frames: more than %g per second", g.cfg.Limits.Frames.PerSecond)
	}
	if broken == nil && (f.GetSend() != nil || f.GetSignalTo() != nil) {
		broken = g.refuseOutdated(s)
	}
	if send := f.GetSend(); send != nil {
		g.sender.send(s, f.GetRef(), send, broken)
		return
	}
	if broken != nil {
		g.fault(s, f.GetRef(), "", broken)
		return
	}
	switch b := f.GetBody().(type) {
	case *clientpb.ClientFrame_Ack:
		g.delivery.ack(s, f.GetRef(), b.Ack)
	case *clientpb.ClientFrame_Read:
		g.delivery.read(s, f.GetRef(), b.Read)
	case *clientpb.ClientFrame_Typing:
		g.presence.typing(s, f.GetRef(), b.Typing)
	case *clientpb.ClientFrame_SignalTo:
		g.presence.signal(s, f.GetRef(), b.SignalTo)
	case *clientpb.ClientFrame_Watch:
		g.presence.watch(s, f.GetRef(), b.Watch)
	case *clientpb.ClientFrame_Subscribe:
		g.subscriptions.subscribe(s, f.GetRef(), b.Subscribe)
	case *clientpb.ClientFrame_Unsubscribe:
		g.subscriptions.unsubscribe(s, f.GetRef(), b.Unsubscribe)
	case *clientpb.ClientFrame_Ping:
		g.pings.answer(s, f.GetRef())
	case *clientpb.ClientFrame_Hello:
		g.close(s, CloseMalformed, "hello: the session has already started")
	}
}

// Deliver passes a message from an actor to its handler. A message for a session that has
// ended, or for an earlier session of the connection, is dropped; the actor learns of the end
// by Detach.
func (g *Gateway) Deliver(conn uint64, msg proto.Message) {
	switch m := msg.(type) {
	case *nodepb.Detached:
		g.finalAcks.confirm(m)
		return
	case *nodepb.ChannelUpdate:
		g.feeds.take(m)
		return
	case *nodepb.RollCall:
		g.rolls.take(conn, m)
		return
	case *nodepb.Hurry:
		g.hurried(conn, m)
		return
	case *nodepb.Presence:
		delete(g.reattach.watches, openWatch{conn, m.GetUser()})
	case *nodepb.Attached:
		g.handshake.answered(conn)
		delete(g.reattach.window, conn)
	}
	s := g.table.find(conn)
	if s == nil || isForAnotherUser(msg, s.user) {
		return
	}
	if k, ok := msg.(*nodepb.Kick); ok {
		g.kicked(s, k)
		return
	}
	if s.state == closing {
		if s.kick() != nil {
			g.answeredWhileKicked(s, msg)
		}
		return
	}
	g.readClock()
	switch m := msg.(type) {
	case *nodepb.Sent:
		g.sender.sent(s, m)
	case *nodepb.Push:
		g.delivery.push(s, m)
	case *nodepb.Refused:
		g.sender.refused(s, m)
	case *nodepb.Page:
		g.delivery.page(s, m)
	case *nodepb.ChannelPage:
		g.subscriptions.page(s, m)
	case *nodepb.Attached:
		g.handshake.attached(s, m)
	case *nodepb.Devices:
		g.sender.devices(s, m)
	case *nodepb.Presence:
		g.presence.update(s, m)
	case *nodepb.Notice:
		g.output.writeOrDrop(s, frames.TypingFrame(m))
	case *nodepb.Ring:
		g.output.writeOrDrop(s, frames.SignalFrame(m))
	default:
		g.log.Error("dropping a message of an unknown type from an actor", "type", string(msg.ProtoReflect().Descriptor().Name()))
	}
}

// isForAnotherUser recognizes typing, a signal or presence for an earlier connection with the same id. An
// actor that has missed the end of that connection may still send to it. Entries name their session instead.
func isForAnotherUser(msg proto.Message, user string) bool {
	var to string
	switch m := msg.(type) {
	case *nodepb.Notice:
		to = m.GetTo()
	case *nodepb.Ring:
		to = m.GetTo()
	case *nodepb.Presence:
		to = m.GetTo()
	}
	return to != "" && to != user
}

// fault writes an error response and charges for it.
func (g *Gateway) fault(s *session, ref uint32, id string, f *nodepb.Fault) {
	g.metrics.Faults.WithLabelValues(f.GetCode()).Inc()
	switch {
	case s.active == nil:
	case avoidable(fault.Code(f.GetCode())):
		g.throttle.penalize(s, errorCost)
	default:
		s.active.budget.Charge(g.at, errorCost, g.cfg.Limits.costLimit()) // takes effect in throttle.charge
	}
	g.output.begin(s)
	out, err := frames.AppendError(s.out, s.enc, ref, id, f)
	g.output.commit(s, out, err)
}
