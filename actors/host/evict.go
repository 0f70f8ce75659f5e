package host

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// evictor removes the watches and attachments of connections whose node has died. Those
// connections never send a Detach.
type evictor struct {
	shard *Shard
	ended func(conn uint64) bool // nil between passes
	watch uint32                 // the next watch to visit; 0 after the last
	next  uint32                 // the next record to visit
	last  uint64                 // last batch that may hold effects for those connections

	waiting []*activation // the actors whose Detach may wait for rows
}

// EvictSessions has later ticks drop the watches of the connections for which ended is true, and then
// their attachments, a few at a time.
func (s *Shard) EvictSessions(ended func(conn uint64) bool) {
	if !s.Leading() {
		return // nothing is attached
	}
	s.evictor = evictor{shard: s, ended: ended, watch: 1, next: 1}
}

// SessionsEvicted reports whether eviction is complete, and no batch still holds an
// effect for an evicted connection.
func (s *Shard) SessionsEvicted() bool {
	return !s.Leading() || s.evictor.ended == nil && s.batches.settled >= s.evictor.last && s.queries.doneUpTo(s.evictor.last) && len(s.actors.failing) == 0
}

// advance continues the pass over the watches and the records.
func (e *evictor) advance() {
	if e.watch != 0 {
		e.watch = e.shard.presence.DropSome(e.watch, limits.EvictScan, e.ended)
	}
	if e.watch != 0 {
		return
	}

	t := &e.shard.actors
	e.waiting = slices.DeleteFunc(e.waiting, func(a *activation) bool { return a.state != loading })
	for looked, detached := 0, 0; e.ended != nil && looked < limits.EvictScan && detached < limits.EvictDetach; looked++ {
		if e.next > t.records.Last() {
			if len(e.waiting) == 0 && e.shard.detaches.idle() {
				e.ended, e.last = nil, e.shard.batches.newest()
			}
			return
		}
		n := e.next
		if a := t.of(n); a != nil && a.state == loading {
			return // an Attach may be among its waiting inputs
		}
		e.next++
		if !t.records.At(n).Free() && e.detach(n) {
			detached++
		}
	}
}

// detach ends the stale attachments of one record, and reports whether it had any.
func (e *evictor) detach(record uint32) bool {
	t := &e.shard.actors
	list := t.records.Attached(record, nil)
	if a := t.of(record); a != nil && a.core != nil {
		list, _ = a.attachments()
		list = slices.Clone(list)
	}
	list = slices.DeleteFunc(list, func(att actor.Attachment) bool { return !e.ended(att.Conn) })
	if len(list) == 0 {
		return false
	}
	id := t.records.ID(record)
	for _, att := range list {
		o := &nodepb.Origin{Conn: att.Conn, User: id, Device: att.Device, Session: att.Session}
		var in actor.Input = &nodepb.Detach{Origin: o}
		if att.Parked() {
			in = &nodepb.Unpark{Origin: o}
		}
		if e.shard.Tell(id, in) != nil {
			break // the term has ended, and every attachment with it
		}
	}
	if a := t.find(id); a != nil && a.state == loading {
		e.waiting = append(e.waiting, a)
	}
	return true
}
