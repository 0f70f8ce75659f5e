package core

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// read is a conversation's read mark. The server does not confirm a mark, so the client resends it on each new
// connection. The client pings the server readKept after it has sent the mark, and deletes the mark when that ping is
// answered. A timer alone would delete a mark that was written to a dead connection.
type read struct {
	order   uint64
	sentAt  time.Time // on this connection
	ref     uint32
	pingRef uint32    // 0 until the ping is sent
	again   time.Time // when to retry after a temporary refusal
}

// pingAt returns the zero time unless the mark is waiting for its ping to be sent.
func (r *read) pingAt() time.Time {
	if r.sentAt.IsZero() || r.pingRef != 0 {
		return time.Time{}
	}
	return r.sentAt.Add(readKept)
}

// reads are the marks that the server may not have received.
type reads struct {
	env      *env
	conn     *connection
	inbox    *inbox
	channels *channels

	by map[string]*read
}

func (rs *reads) read(in Read) {
	rs.env.do(Done{})
	if rs.channels.by[in.Conversation.GetGroup()] != nil {
		return // a channel has no read marks
	}
	if rs.env.cfg.Cipher != nil {
		if in.Order = rs.env.cfg.Cipher.ReadLimit(in.Conversation, in.Order); in.Order == 0 {
			return
		}
	}
	key := laneKey(in.Conversation)
	r := rs.by[key]
	if r == nil {
		if len(rs.by) >= readsKept {
			rs.dropOne()
		}
		r = &read{}
		rs.by[key] = r
	}
	if in.Order <= r.order {
		return
	}
	*r = read{order: in.Order}
	rs.env.write(false, Record{Key: keyRead + key, Value: strconv.AppendUint(nil, in.Order, 10)})
	rs.keep()
}

// dropIfUndone drops a conversation's mark if an arriving entry shows that the marked orders are given again.
func (rs *reads) dropIfUndone(c *clientpb.Conversation, source string, order, time uint64) {
	if rs.inbox.marks[eraName(source, order)].givenAgain(order, time) {
		rs.delete(laneKey(c))
	}
}

// dropOne evicts one mark. The next Read in that conversation replaces it.
func (rs *reads) dropOne() {
	for key := range rs.by {
		rs.delete(key)
		return
	}
}

func (rs *reads) delete(key string) {
	delete(rs.by, key)
	rs.env.write(false, Record{Key: keyRead + key})
}

// keep sends the pending marks, and one ping for all marks that are old enough. It waits
// for drained, because until then the server may not have delivered the marked
// messages to this connection.
func (rs *reads) keep() {
	if rs.conn.state != online || !rs.conn.session.drained {
		return
	}

	var pingRef uint32
	for _, key := range slices.Sorted(maps.Keys(rs.by)) {
		r := rs.by[key]
		switch {
		case due(rs.env.now, r.again), r.sentAt.IsZero() && r.again.IsZero():
			r.sentAt, r.again = rs.env.now, time.Time{}
			kind, id, _ := strings.Cut(key, ":")
			conv := &clientpb.Conversation{Peer: &clientpb.Conversation_User{User: id}}
			if kind == "g" {
				conv.Peer = &clientpb.Conversation_Group{Group: id}
			}
			r.ref = rs.conn.sendFrame(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Read{Read: &clientpb.Read{Conversation: conv, Order: r.order}}}, refRead)
		case due(rs.env.now, r.pingAt()):
			if pingRef == 0 {
				pingRef = rs.conn.sendPing()
			}
			r.pingRef = pingRef
		}
	}
}

// pong deletes the marks that the answered ping confirms.
func (rs *reads) pong(ref uint32) {
	for _, key := range slices.Sorted(maps.Keys(rs.by)) {
		if pingRef := rs.by[key].pingRef; pingRef != 0 && pingRef == ref {
			rs.delete(key)
		}
	}
}

func (rs *reads) refused(ref uint32, e *clientpb.Error) {
	for key, r := range rs.by {
		if r.ref != ref {
			continue
		}
		if e.GetRetryable() {
			*r = read{order: r.order}
			r.again = rs.env.now.Add(max(time.Duration(e.GetRetryAfterMs())*time.Millisecond, rs.env.cfg.Backoff))
			return
		}
		rs.delete(key)
	}
	rs.inbox.ephemeralEvent(&Refused{What: "read", Refusal: e})
}

// next returns the earliest time at which keep must resend a read mark, or send the ping that confirms one.
func (rs *reads) next() time.Time {
	var next time.Time
	for _, r := range rs.by {
		at := r.again
		if at.IsZero() {
			at = r.pingAt()
		}
		if !at.IsZero() && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	return next
}

// markUnsent queues all marks again, because the ended connection may have lost them.
func (rs *reads) markUnsent() {
	for _, r := range rs.by {
		*r = read{order: r.order}
	}
}

func (rs *reads) forget() {
	for key := range rs.by {
		rs.delete(key)
	}
}
