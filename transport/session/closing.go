package session

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Close codes, as docs/protocol.md lists them.
const (
	CloseRestart         = 1012
	CloseUnavailable     = 1013
	CloseMalformed       = 4100
	CloseUnauthenticated = 4101
	CloseUnlinked        = 4103
)

// streamRetry is the least wait after the goAway of an event stream. An EventSource keeps it for all later attempts.
const streamRetry = time.Second

// Closed ends the session of a connection.
func (g *Gateway) Closed(conn uint64) {
	s := g.table.find(conn)
	if s == nil {
		return
	}
	g.readClock()
	g.table.remove(s)
	g.table.clients.release(&s.peer)
	g.metrics.Sessions.Dec()
	g.markClosing(s)
	g.output.recycle(s)
	if s.active != nil {
		for user := range s.active.watched {
			g.tell(user, &nodepb.Unwatch{Origin: s.origin()})
		}
		g.reviews.closed(s)
		g.subscriptions.closed(s)
		g.throttle.dropUndecoded(s)
		g.rates.release(s.active.rateState)
	}
	if s.user != "" && (s.hello == nil || !s.hello.unsent) { // attached, or about to be
		g.tell(s.user, &nodepb.Detach{Origin: s.origin(), Acked: s.cursor, Moving: s.redirected})
	}
}

// close ends a session. Frames already written go out first.
func (g *Gateway) close(s *session, code uint16, reason string) {
	if s.state == closing {
		return
	}
	if code == CloseMalformed && s.user != "" {
		g.throttle.penalize(s, malformedCost) // takes effect in the device's next session, see throttle.carryOver
	}
	if code == CloseUnavailable && s.active != nil {
		g.metrics.FailedSends.Add(float64(len(s.active.pending)))
	}
	g.noteClose(s, s.user, s.device, code, reason)
	g.output.sendNow(s)
	g.markClosing(s)
	g.conns.Close(s.conn, code, reason)
}

func (g *Gateway) markClosing(s *session) {
	if s.state == closing {
		return
	}
	if s.leaving {
		g.leavers--
	}
	s.dropCheck()
	g.noteUnanswered(s)
	g.finalAcks.keep(s) // the device may reconnect before this connection has ended
	s.state = closing
}

// kicked ends the session at its actor's request. A request that shuts the device out waits for
// the Detach, so that follows the last send that may still be accepted.
func (g *Gateway) kicked(s *session, m *nodepb.Kick) {
	if m.GetSession() != s.number {
		return
	}
	g.readClock()
	if s.state != closing {
		g.noteClose(s, s.user, s.device, uint16(m.GetCode()), m.GetReason())
		g.output.sendNow(s)
		g.markClosing(s)
	} else if s.kick() == nil { // the connection is closing already, and the client may be slow to finish that
		g.tell(s.user, &nodepb.Detach{Origin: s.origin()})
		return
	}

	g.activity(s).kick = m
	if g.finishKickIfSettled(s); s.kick() != nil {
		g.conns.Read(s.conn, Pause)
	}
}

// kick returns the request to close that waits for the session's sends, or nil.
func (s *session) kick() *nodepb.Kick {
	if s.active == nil {
		return nil
	}
	return s.active.kick
}

// answeredWhileKicked takes a response for a closing session. The client gets none.
func (g *Gateway) answeredWhileKicked(s *session, msg proto.Message) {
	switch m := msg.(type) {
	case *nodepb.Sent:
		g.sender.takePending(s, m.GetTag())
	case *nodepb.Refused:
		if p := s.active.get(m.GetTag()); p != nil && !p.unsure {
			g.sender.takePending(s, m.GetTag())
		}
	}
	g.finishKickIfSettled(s)
}

func (g *Gateway) finishKickIfSettled(s *session) {
	mayBeAccepted := func(p pending) bool { return p.unsure || !p.waiting && !p.inReview }
	if !slices.ContainsFunc(s.active.pending, mayBeAccepted) {
		g.finishKick(s)
	}
}

func (g *Gateway) finishKick(s *session) {
	m := s.active.kick
	s.active.kick = nil
	g.conns.Close(s.conn, uint16(m.GetCode()), m.GetReason())
	g.tell(s.user, &nodepb.Detach{Origin: s.origin()})
}

// closeUnsure closes a session that has a send whose outcome cannot be found out.
func (g *Gateway) closeUnsure(s *session) {
	g.traceUnsure(s)
	if s.kick() != nil {
		g.finishKick(s)
		return
	}
	g.close(s, CloseUnavailable, "the outcome of a send is not known; send it again")
}

// Serves reports whether a connection has a session that GoAway would end.
func (g *Gateway) Serves(conn uint64) bool {
	s := g.table.find(conn)
	return s != nil && s.state != closing && !s.leaving
}

// GoAway writes goAway with the nodes to use instead, stops reading, and closes the connection
// once its sends are answered. hasOtherNode says that some node takes the client, although it may have no URL among the alternates.
func (g *Gateway) GoAway(conn uint64, reconnectAfter time.Duration, alternates []string, hasOtherNode bool) {
	s := g.table.find(conn)
	if s == nil || s.state == closing {
		return
	}
	if s.enc == frames.EventStream && s.state == attaching {
		g.close(s, CloseRestart, "the node is restarting") // it has not begun, and is refused
		return
	}
	if s.enc == frames.EventStream {
		reconnectAfter = max(reconnectAfter, streamRetry)
	}
	g.output.write(s, &clientpb.ServerFrame{Body: &clientpb.ServerFrame_GoAway{GoAway: &clientpb.GoAway{
		Reason: "the node is restarting", ReconnectAfterMs: uint32(reconnectAfter.Milliseconds()),
		Alternates: alternates,
	}}})
	s.redirected = s.state == attached && hasOtherNode && reconnectAfter < limits.RedirectWait
	if !s.leaving {
		s.leaving = true
		g.leavers++
	}
	if !g.closeIfLeaving(s) {
		g.conns.Read(s.conn, Pause)
	}
}

// closeIfLeaving closes a leaving session that has no send in flight.
func (g *Gateway) closeIfLeaving(s *session) bool {
	if !s.leaving || s.active != nil && len(s.active.pending) > 0 {
		return false
	}
	g.close(s, CloseRestart, "the node is restarting")
	return true
}

// Reattaching reports whether sessions have yet to attach to the new leaders of their shards.
func (g *Gateway) Reattaching() bool {
	return len(g.reattach.first)+len(g.reattach.later)+len(g.leaders.recent)+len(g.leaders.attachments.changes)+len(g.leaders.unreachable.changes) > 0
}

// Leaving returns how many sessions got GoAway and still have a send in flight. It is a
// counter because a draining node polls it fifty times a second.
func (g *Gateway) Leaving() int { return g.leavers }
