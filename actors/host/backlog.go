package host

import (
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// What follows from an ack is two fifths of all that a message costs the loop, and nobody
// waits for it as people do for `sent`. So while the node is behind an actor only keeps an ack,
// in the place of the one before it, and looks at it when the node has caught up, or after
// limits.AckBacklog. From there on it goes the way of late.go. Like an ack that is late, it is
// passed by what others say to the actor while there is room, and by nothing of its own user's.

// backlog is the actors of a node that keep an ack so, in the order in which they began to.
type backlog struct {
	behind bool
	left   bool // some that are overdue, by the last look
	actors []overdue
	next   int
}

// keep an ack unseen, where the node is behind or the actor has one of the session already.
func (s *Shard) keep(l *live, a *nodepb.Ack) bool {
	b := &s.cfg.System.backlog
	if was := l.unseen; was != nil {
		if !sameSession(was.GetOrigin(), a.GetOrigin()) {
			return false
		}
		if a.GetSeq() > was.GetSeq() {
			l.unseen = a
		}
		return true
	}
	if _, ok := l.core.(Foreteller); !ok || !b.behind || len(b.actors)-b.next >= limits.UnseenAcks {
		return false
	}
	l.unseen, l.used = a, s.cfg.Now()
	b.actors = append(b.actors, overdue{l, l.used})
	return true
}

// waitsForAck says whether the ack that is kept is taken in before an input.
func (l *live) waitsForAck(in any) bool {
	switch in.(type) {
	case settleAck: // of an older one
		return false
	case *nodepb.Send:
		return l.core.(Foreteller).Tight()
	default:
		return !passes(in)
	}
}

// Behind says that others wait for the loop; it holds until CatchUp. Acks that have been
// kept for long enough are looked at. Now is the shards' clock.
func (y *System) Behind(now uint64) {
	y.backlog.behind = true
	y.backlog.look(now, 0)
}

// CatchUp says that the loop has time for some of the acks that were kept.
func (y *System) CatchUp(now uint64) {
	const some = 16
	y.backlog.behind = false
	y.backlog.look(now, some)
}

// Backlog says whether CatchUp has something to do.
func (y *System) Backlog() bool { return y.backlog.next < len(y.backlog.actors) }

// Overdue says whether Behind has: acks that have waited for long enough were left for the next call.
func (y *System) Overdue() bool { return y.backlog.left }

// overdueMost are looked at in one round: after a stall all are overdue.
const overdueMost = 512

// look at the acks that are overdue, and at some at least.
func (b *backlog) look(now uint64, some int) {
	for b.left = false; b.next < len(b.actors); b.next++ {
		o := b.actors[b.next]
		if o.live.unseen == nil {
			continue
		}
		due := over(now, o.since, uint64(limits.AckBacklog.Milliseconds()))
		if some--; some < -overdueMost || some < 0 && !due {
			b.left = due
			break
		}
		o.live.shard.lookAtAck(o.live)
	}
	if b.next > len(b.actors)/2 {
		left := copy(b.actors, b.actors[b.next:])
		clear(b.actors[left:])
		b.actors, b.next = b.actors[:left], 0
	}
}

// lookAtAck goes on with the ack that an actor has kept, as if it came now.
func (s *Shard) lookAtAck(l *live) {
	a := l.unseen
	l.unseen = nil
	if s.Leading() && !s.delay(l, a) {
		s.pass(l, a)
	}
}
