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
	LeaderChanged(affected func(user string) bool)
	Unsure(affected func(user string) bool, before time.Time)
}

// clients is the SessionManager of a loop that has REST requests too.
type clients struct {
	SessionManager
	requests Requests
}

func (c clients) receiver(conn Conn) Receiver {
	if IsRequest(conn) {
		return c.requests
	}
	return c.SessionManager
}

func (c clients) Deliver(conn Conn, msg proto.Message) { c.receiver(conn).Deliver(conn, msg) }
func (c clients) Lost(conn Conn, user string)          { c.receiver(conn).Lost(conn, user) }
func (c clients) Unknown(conn Conn)                    { c.receiver(conn).Unknown(conn) }

func (c clients) LeaderChanged(affected func(user string) bool) {
	c.SessionManager.LeaderChanged(affected)
	c.requests.LeaderChanged(affected)
}

func (c clients) Unsure(affected func(user string) bool, before time.Time) {
	c.SessionManager.Unsure(affected, before)
	c.requests.Unsure(affected, before)
}
