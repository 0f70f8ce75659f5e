package core

import (
	"google.golang.org/protobuf/proto"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// unknownField is the reason with which an older server refuses a newer field.
const unknownField = "unknown_field"

// fit leaves out what this server may not know. The outbox keeps it for the next one.
func (c *connection) fit(s *clientpb.Send) *clientpb.Send {
	if c.history || len(s.GetMedia())+len(s.GetMentions()) == 0 {
		return s
	}
	s = proto.CloneOf(s)
	if s.Media = nil; c.session.older {
		s.Mentions = nil
	}
	return s
}

// tooNew reports whether a refused message will be sent again, without its mentions.
func (o *outbox) tooNew(e *entry, x *clientpb.Error) bool {
	if x.GetReason() != unknownField || !e.mentions || !e.inFlight {
		return false
	}
	o.conn.session.older = true
	l := o.lanes[laneKey(e.send.GetTo())]
	o.answered(l, e)
	o.enqueue(l)
	return true
}
