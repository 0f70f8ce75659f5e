package session

import (
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/slab"
	"github.com/rookery-im/rookery/moderation/review"
)

// hibernated is the record of an idle session. It holds no pointer.
type hibernated struct {
	conn    uint64
	number  uint64
	account uint64
	written uint64
	cursor  uint64
	after   uint64
	sends   uint64 // the last number given to a send
	device  uint32
	others  uint32 // head of a list of siblings
	watches uint32 // head of a list of hibernatedWatch
	peer    peer
	user    slab.Name
	enc     frames.Encoding
	pinged  uint8 // see pings.period
}

func (r *hibernated) free() bool { return r.user.Empty() }

// hibernatedWatch is an entry of activity.watched.
type hibernatedWatch struct {
	watch
	user slab.Name
	next uint32
}

// hibernatedWatches is the most watches that a record keeps. Waking rebuilds all of them, and the more a
// session has, the more often a presence wakes it.
const hibernatedWatches = 16

// sibling is one of the user's other devices. Few sessions have a generation, so the record has
// no field for it: it begins the list, behind a sibling with the unused number 0.
type sibling struct{ device, next uint32 }

// hibernatedSet holds the hibernated sessions. The session of a user with one device takes 120 bytes for its record, 5
// to 11 bytes in the index, and 36 bytes for each watch; see TestHibernatedMemory.
type hibernatedSet struct {
	records  slab.Slab[hibernated]
	index    *slab.Index // by conn
	siblings slab.Slab[sibling]
	watches  slab.Slab[hibernatedWatch]
	names    slab.Names
	secrets  map[uint32]review.Secret // by record; nil without ExpectHook
}

func newHibernatedSet() *hibernatedSet {
	p := &hibernatedSet{records: slab.Of(&slab.Source[hibernated]{})}
	p.index = slab.NewIndex(func(n uint32) uint32 { return hash(p.records.At(n).conn) })
	return p
}

// hash needs no seed, because clients do not choose connection ids.
func hash(conn uint64) uint32 { return uint32(conn * 0x9E3779B97F4A7C15 >> 32) }

func (p *hibernatedSet) find(conn uint64) uint32 {
	return p.index.Find(hash(conn), func(n uint32) bool { return p.records.At(n).conn == conn })
}

// record returns the record of a connection, or nil.
func (p *hibernatedSet) record(conn uint64) *hibernated {
	if n := p.find(conn); n != 0 {
		return p.records.At(n)
	}
	return nil
}

// add stores the record of a session.
func (p *hibernatedSet) add(s *session) {
	n, r := p.records.Take()
	*r = hibernated{
		conn: s.conn, number: s.number, account: s.account, written: s.written, cursor: s.cursor, after: s.after, sends: s.sends,
		device: s.device, user: p.names.Make(s.user), enc: s.enc, peer: s.peer,
	}
	if s.active != nil {
		for user, w := range s.active.watched {
			at, kept := p.watches.Take()
			*kept, r.watches = hibernatedWatch{w, p.names.Make(user), r.watches}, at
		}
	}
	list := s.others
	if s.generation != 0 {
		list = append([]uint32{0, s.generation}, list...)
	}
	for i := len(list) - 1; i >= 0; i-- {
		at, o := p.siblings.Take()
		*o = sibling{list[i], r.others}
		r.others = at
	}
	if p.secrets != nil {
		p.secrets[n] = s.secret
	}
	p.index.Add(n)
}

// user returns a copy of the record's user id.
func (p *hibernatedSet) user(r *hibernated) string { return p.names.ID(&r.user) }

// belongsToAny reports whether a record's own user matches.
func (p *hibernatedSet) belongsToAny(r *hibernated, matches func(user string) bool) bool {
	return matches(p.user(r))
}

// watchesAny reports whether a record watches a user who matches.
func (p *hibernatedSet) watchesAny(r *hibernated, matches func(user string) bool) bool {
	for at := r.watches; at != 0; at = p.watches.At(at).next {
		if matches(p.names.ID(&p.watches.At(at).user)) {
			return true
		}
	}
	return false
}

func (p *hibernatedSet) takeWatches(first uint32) map[string]watch {
	watched := map[string]watch{}
	for at := first; at != 0; {
		w := *p.watches.At(at)
		watched[p.names.ID(&w.user)] = w.watch
		p.names.Free(&w.user)
		p.watches.Give(at)
		at = w.next
	}
	return watched
}

// take removes a record and rebuilds its session. If that has an activity, the caller must give it a rate state.
func (p *hibernatedSet) take(n uint32) *session {
	r := p.records.At(n)
	s := &session{
		conn: r.conn, enc: r.enc, peer: r.peer, state: attached, stream: live, drained: true,
		user: p.user(r), device: r.device, number: r.number, account: r.account, sends: r.sends,
		written: r.written, cursor: r.cursor, after: r.after, secret: p.secrets[n],
	}
	delete(p.secrets, n)
	for at := r.others; at != 0; {
		o := *p.siblings.At(at)
		s.others = append(s.others, o.device)
		p.siblings.Give(at)
		at = o.next
	}
	if len(s.others) > 0 && s.others[0] == 0 {
		s.generation, s.others = s.others[1], append([]uint32(nil), s.others[2:]...)
	}
	if r.watches != 0 {
		s.active = &activity{watched: p.takeWatches(r.watches)}
	}
	p.names.Free(&r.user)
	p.index.Remove(n)
	p.records.Give(n)
	return s
}

// bytes returns the memory in use.
func (p *hibernatedSet) bytes() int {
	return 120*p.records.Records() + 8*p.siblings.Records() + 36*p.watches.Records() + p.names.Bytes() + p.index.Bytes()
}
