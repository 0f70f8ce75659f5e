package core

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// read is a conversation's read mark. The server does not confirm it, so it is
// resent on the next connection unless its own stayed open for readKept.
type read struct {
	order  uint64
	sentAt time.Time // on this connection
	ref    uint32
	again  time.Time // when to retry after a temporary refusal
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

// keep sends the pending marks and deletes those sent long enough ago. It waits
// for drained, because until then the server may not have delivered the marked
// messages to this connection.
func (rs *reads) keep() {
	if rs.conn.state != online || !rs.conn.session.drained {
		return
	}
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
		case !r.sentAt.IsZero() && due(rs.env.now, r.sentAt.Add(readKept)):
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
			r.sentAt = time.Time{}
			r.again = rs.env.now.Add(max(time.Duration(e.GetRetryAfterMs())*time.Millisecond, rs.env.cfg.Backoff))
			return
		}
		rs.delete(key)
	}
	rs.inbox.ephemeralEvent(&Refused{What: "read", Refusal: e})
}

// next is when a mark must be resent, or may be deleted.
func (rs *reads) next() time.Time {
	var next time.Time
	for _, r := range rs.by {
		at := r.again
		if at.IsZero() && !r.sentAt.IsZero() {
			at = r.sentAt.Add(readKept)
		}
		if !at.IsZero() && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	return next
}

// markUnsent queues recent marks again, because the ended connection may have lost
// them.
func (rs *reads) markUnsent() {
	for key, r := range rs.by {
		if !r.sentAt.IsZero() && due(rs.env.now, r.sentAt.Add(readKept)) {
			rs.delete(key)
			continue
		}
		r.sentAt, r.again, r.ref = time.Time{}, time.Time{}, 0
	}
}

func (rs *reads) forget() {
	for key := range rs.by {
		rs.delete(key)
	}
}
