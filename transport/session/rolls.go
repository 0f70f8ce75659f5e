package session

import (
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// rolls answers the roll calls of new leaders with the sessions of their shards. A leader then
// knows who is online, and hurries the sessions for which something waits.
//
// One pass over all sessions answers every call that has come before it. It wakes no session, and
// sends what it finds in the same round, so a session's Detach follows its listing.
type rolls struct {
	part
	shardOf func(user string) uint32
	waiting []*nodepb.Roll // the first page for each call of the next pass

	// The pass under way.
	pages   []*nodepb.Roll // the next page for each call; empty between passes
	byShard map[uint32]int // index in pages
	awake   awakePass      // goes first, so that the scan of the records finds a session that hibernates meanwhile
	conns   []uint64       // sessions that woke before the scan had reached their records
	next    uint32         // record
}

// UseShards sets the function that maps users to shards. Until then the Gateway answers no roll call.
func (g *Gateway) UseShards(shardOf func(user string) uint32) { g.rolls.shardOf = shardOf }

// take queues a call, unless it repeats the one that is being answered. conn stands for this loop.
func (r *rolls) take(conn uint64, call *nodepb.RollCall) {
	i, answering := r.byShard[call.GetShard()]
	if r.shardOf == nil || answering && r.pages[i].GetCall().GetNumber() == call.GetNumber() {
		return
	}
	r.waiting = slices.DeleteFunc(r.waiting, func(p *nodepb.Roll) bool { return p.GetCall().GetShard() == call.GetShard() })
	r.waiting = append(r.waiting, &nodepb.Roll{Call: call, Conn: conn})
}

func (r *rolls) due() bool { return len(r.pages)+len(r.waiting) > 0 }

// advance continues the pass for one round.
func (r *rolls) advance() {
	if !r.due() {
		return
	}
	if len(r.pages) == 0 {
		r.beginPass()
	}

	records := &r.g.table.hibernated.records
	for range limits.HibernatedScan {
		if s := r.awake.next(&r.g.table); s != nil {
			r.listSession(s)
		} else if len(r.conns) > 0 {
			r.listConn(pop(&r.conns))
		} else if r.next <= records.Last() {
			r.listRecord(records.At(r.next))
			r.next++
		}
	}
	r.send(r.awake.left+len(r.conns) == 0 && r.next > records.Last())
}

func (r *rolls) beginPass() {
	r.pages, r.waiting, r.byShard, r.next = r.waiting, nil, map[uint32]int{}, 1
	for i, page := range r.pages {
		r.byShard[page.GetCall().GetShard()] = i
	}
	r.awake = r.g.table.beginPass()
}

// woke keeps a session in the pass whose record the scan has not reached.
func (r *rolls) woke(conn uint64, record uint32) {
	if len(r.pages) > 0 && record >= r.next {
		r.conns = append(r.conns, conn)
	}
}

// listConn lists a session that was awake, and may have hibernated or ended since.
func (r *rolls) listConn(conn uint64) {
	if s := r.g.table.byConn[conn]; s != nil {
		r.listSession(s)
	} else if h := r.g.table.hibernated.record(conn); h != nil {
		r.listRecord(h)
	}
}

func (r *rolls) listSession(s *session) {
	if page := r.pageOf(s.user); page != nil && s.state == attached {
		page.Sessions = append(page.Sessions, s.origin())
	}
}

func (r *rolls) listRecord(h *hibernated) {
	if h.free() {
		return
	}
	user := r.g.table.hibernated.user(h)
	if page := r.pageOf(user); page != nil {
		page.Sessions = append(page.Sessions, &nodepb.Origin{Conn: h.conn, User: user, Device: h.device, Session: h.number})
	}
}

func (r *rolls) pageOf(user string) *nodepb.Roll {
	if i, called := r.byShard[r.shardOf(user)]; called {
		return r.pages[i]
	}
	return nil
}

// send sends the pages that are not empty, or all last ones. A leader that misses a page calls again.
func (r *rolls) send(last bool) {
	pages := r.pages
	if last {
		r.pages, r.byShard = nil, nil
	}
	for i, page := range pages {
		if last || len(page.GetSessions()) > 0 {
			page.Last = last
			pages[i] = &nodepb.Roll{Call: page.GetCall(), Conn: page.GetConn(), Page: page.GetPage() + 1}
			r.tell("", page)
		}
	}
}

// hurried attaches a session ahead of the others. If it has ended, its actor has missed that.
func (g *Gateway) hurried(conn uint64, m *nodepb.Hurry) {
	g.readClock()
	if s := g.table.find(conn); s != nil {
		g.reattach.prefer(s)
	} else if o := m.GetOrigin(); o != nil {
		g.tell(o.GetUser(), &nodepb.Detach{Origin: o})
	}
}

// prefer hurries a session for which entries wait. If that fails, the next leader change hurries it again.
func (r *reattacher) prefer(s *session) {
	s.behind = true
	_ = r.hurry(s) // after an error the session stays queued
}
