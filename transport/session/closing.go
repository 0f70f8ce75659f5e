package session

import nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"

// Closed ends the session of a connection.
func (g *Gateway) Closed(conn uint64) {
	s := g.find(conn)
	if s == nil {
		return
	}
	g.look()
	g.parts(s)
	g.metrics.Sessions.Dec()
	g.becomeClosing(s)
	g.recycle(s)
	if s.busy != nil {
		for user := range s.busy.watched {
			g.tell(user, &nodepb.Unwatch{Origin: s.origin()})
		}
		g.dropRest(s)
		g.leave(s.busy.allowance)
	}
	if s.user != "" { // attached, or about to be
		g.tell(s.user, &nodepb.Detach{Origin: s.origin(), Acked: s.cursor})
	}
}

// close ends a session; what it was told before goes out first.
func (g *Gateway) close(s *session, code uint16, reason string) {
	if s.state == closing {
		return
	}
	if code == CloseMalformed && s.user != "" {
		g.blame(s, lostEffort) // judged in its device's next session, see restOn
	}
	g.send1(s)
	g.becomeClosing(s)
	g.conns.Close(s.conn, code, reason)
}

func (g *Gateway) becomeClosing(s *session) {
	if s.state == closing {
		return
	}
	if s.leaving {
		g.leavers--
	}
	g.keepWritten(s)
	g.keepCursor(s) // the device may be back before this connection has ended
	s.state = closing
}

// kicked ends the session. Whoever unlinked its device is told at once that nothing more
// is taken from it, also where it was closing already: the client may take its time.
func (g *Gateway) kicked(s *session, m *nodepb.Kick) {
	if m.GetSession() != s.number {
		return
	}
	g.look()
	g.close(s, uint16(m.GetCode()), m.GetReason()) //nolint:gosec // a close code
	if m.GetCode() == CloseUnlinked {
		g.tell(s.user, &nodepb.Detach{Origin: s.origin()})
	}
}
