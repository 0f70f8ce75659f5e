package route

import (
	"time"

	"google.golang.org/protobuf/proto"
)

// SessionManager receives everything that concerns this node's sessions.
type SessionManager interface {
	Receiver
	Sessions
}

// Requests receives everything that concerns this node's REST requests. Its methods
// mean the same as those of Sessions.
type Requests interface {
	Receiver
	Moved(affected func(user string) bool)
	Unsure(affected func(user string) bool, before time.Time)
}

// Bind sets the receivers of deliveries. They are not part of Config because they
// need the router to be constructed.
func (x *Router) Bind(sessions SessionManager, requests Requests) {
	x.cfg.Receiver, x.cfg.Sessions, x.requests = sessions, sessions, requests
}

// receiver returns the receiver of deliveries for a local connection or request.
func (x *Router) receiver(conn Conn) Receiver {
	if IsRequest(conn) && x.requests != nil {
		return x.requests
	}
	return x.cfg.Receiver
}

func (x *Router) notifyMoved(shards map[uint32]bool) {
	affected := x.usersOf(shards)
	x.cfg.Sessions.Moved(affected)
	if x.requests != nil {
		x.requests.Moved(affected)
	}
}

func (x *Router) notifyUnsure(shards map[uint32]bool, before time.Time) {
	affected := x.usersOf(shards)
	x.cfg.Sessions.Unsure(affected, before)
	if x.requests != nil {
		x.requests.Unsure(affected, before)
	}
}

// Output routes what the actors of one shard send to clients. It implements
// host.Gateway.
type Output struct {
	router *Router
	shard  uint32
}

// Output returns the Output of a local shard.
func (x *Router) Output(shard uint32) *Output { return &Output{x, shard} }

// Deliver sends msg to a connection or request on any node.
func (o *Output) Deliver(conn Conn, msg proto.Message) { o.router.Deliver(o.shard, conn, msg) }

// Lost tells a connection that the user's actor has forgotten it.
func (o *Output) Lost(conn Conn, user string) { o.router.Lost(o.shard, conn, user) }

// Unknown tells a connection that the outcome of its request is unknown.
func (o *Output) Unknown(conn Conn) { o.router.Unknown(o.shard, conn) }

// Left tells all nodes that the shard's term has ended here.
func (o *Output) Left(shard uint32) { o.router.Left(shard) }
