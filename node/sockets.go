package node

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/clock"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/transport/conns"
	"github.com/rookery-im/rookery/transport/events"
	"github.com/rookery-im/rookery/transport/session"
	"github.com/rookery-im/rookery/transport/ws"
)

// sockets passes the sessions' calls to WebSockets and event streams. It converts
// cluster-wide connection ids to local ones.
type sockets struct {
	conns   *conns.Conns
	streams *events.Streams
	clock   *clock.Clock
}

func (s sockets) Send(conn uint64, data []byte) {
	if route.IsStream(conn) {
		s.streams.Send(route.LocalID(conn), data)
		return
	}
	s.conns.Send(conns.ID(route.LocalID(conn)), data)
}

func (s sockets) Pending(conn uint64) int {
	if route.IsStream(conn) {
		return s.streams.Pending(route.LocalID(conn))
	}
	return s.conns.Pending(conns.ID(route.LocalID(conn)))
}

// Ping implements session.Pinger.
func (s sockets) Ping(conn uint64, data []byte) { s.conns.Ping(conns.ID(route.LocalID(conn)), data) }

// PostponePing implements session.Pinger.
func (s sockets) PostponePing(conn uint64) { s.conns.PostponePing(conns.ID(route.LocalID(conn))) }

// Note implements session.Pinger.
func (s sockets) Note(conn uint64) *uint32 { return s.conns.Note(conns.ID(route.LocalID(conn))) }

func (s sockets) Read(conn uint64, r session.Reading) {
	switch {
	case route.IsStream(conn): // a stream has no input
	case r == session.Pause:
		s.conns.Pause(conns.ID(route.LocalID(conn)))
	default:
		s.conns.Resume(conns.ID(route.LocalID(conn)))
	}
}

func (s sockets) Admit(conn uint64, heartbeat time.Duration, expires time.Time, a session.Arrival) {
	expires = connectionEnd(time.Now(), s.clock.Deadline(expires), rand.Float64())
	if a == session.Back {
		s.conns.Gate.Returned()
	}
	if route.IsStream(conn) {
		s.streams.Admit(route.LocalID(conn), heartbeat, expires)
		return
	}
	id := conns.ID(route.LocalID(conn))
	s.conns.Authenticated(id)
	s.conns.SetHeartbeat(id, heartbeat)
	s.conns.SetDeadline(id, expires, session.CloseUnauthenticated)
}

func (s sockets) Close(conn uint64, code uint16, reason string) {
	if route.IsStream(conn) {
		s.streams.Close(route.LocalID(conn), code, reason)
		return
	}
	s.conns.Close(conns.ID(route.LocalID(conn)), code, reason)
}

// idPrefix returns the prefix of the loop's connection ids. It is zero until the node has a number.
func (l *loop) idPrefix() route.IDPrefix {
	if p := l.node.routing.idPrefix.Load(); p != nil {
		return p.OfLoop(l.index)
	}
	return route.IDPrefix{}
}

// handler passes WebSocket events to the sessions.
type handler struct{ *loop }

func (h handler) Opened(id conns.ID, info conns.Info) {
	if h.node.routing.usablePrefix() == nil {
		h.conns.Close(id, session.CloseUnavailable, agent.ErrJoining.Error())
		return
	}
	enc := frames.JSON
	if info.Subprotocol == ws.Protobuf {
		enc = frames.Protobuf
	}
	h.sessions.Opened(h.idPrefix().Connection(uint64(id)), info.Remote.Addr(), enc, info.Token)
	h.conns.SetDeadline(id, time.Now().Add(h.node.cfg.HelloTimeout), session.CloseUnauthenticated)
}

func (h handler) Message(id conns.ID, op conns.Opcode, data []byte) {
	enc := frames.JSON
	if op == ws.Binary {
		enc = frames.Protobuf
	}
	h.sessions.Message(h.idPrefix().Connection(uint64(id)), enc, data)
}

func (h handler) Drained(id conns.ID) { h.sessions.Drained(h.idPrefix().Connection(uint64(id))) }

// FinishAuthentication implements conns.AuthenticationHandler.
func (h handler) FinishAuthentication(id conns.ID) {
	h.sessions.FinishHello(h.idPrefix().Connection(uint64(id)))
}

// Pong implements conns.PongHandler.
func (h handler) Pong(id conns.ID, data []byte) {
	h.sessions.Pong(h.idPrefix().Connection(uint64(id)), data)
}

// Overhead charges WebSocket fragments and control frames to the session's cost budget.
func (h handler) Overhead(id conns.ID, frames int) {
	h.sessions.Overhead(h.idPrefix().Connection(uint64(id)), frames)
}

func (h handler) Closed(id conns.ID, code uint16, err error) {
	if h.ended() {
		return // the sessions have ended with the loop
	}
	conn := h.idPrefix().Connection(uint64(id))
	if errors.Is(err, conns.ErrUnfinished) {
		h.sessions.Unfinished(conn)
	}
	h.sessions.NoteClose(conn, code, conns.Cause(err))
	h.sessions.Closed(conn)
}

// streamHandler passes the events of event streams to the sessions.
type streamHandler struct{ *loop }

func (l streamHandler) Opened(id uint64, h events.Hello) {
	if l.node.routing.usablePrefix() == nil {
		l.node.streams.Close(id, session.CloseUnavailable, agent.ErrJoining.Error())
		return
	}
	who := session.Identity{User: h.User, Device: h.Device, Linked: h.Linked, Expires: h.Expires}
	l.sessions.Stream(l.idPrefix().Stream(id), h.From, h.Client, who, h.After, h.Heartbeat)
}

func (l streamHandler) Drained(id uint64) { l.sessions.Drained(l.idPrefix().Stream(id)) }

func (l streamHandler) Closed(id uint64, code uint16, reason string) {
	conn := l.idPrefix().Stream(id)
	l.sessions.NoteClose(conn, code, reason)
	l.sessions.Closed(conn)
}
