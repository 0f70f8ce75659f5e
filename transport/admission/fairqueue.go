package admission

import (
	"container/list"
	"net/netip"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/internal/address"
)

// lane is the bucket of the accept limiter that a connection draws on.
type lane uint8

const (
	normalLane   lane = iota
	priorityLane      // tried second, for the first connection of a new subnet
)

// queuedConn is a connection in the accept queue.
type queuedConn struct {
	fd       int
	peer     netip.Addr
	accepted time.Time
	readyAt  time.Time // when its request head was complete
	isTLS    bool
	peeks    int // times that it has had new data
	bytes    int // unread bytes beyond limits.AcceptHead, counted once it is ready

	subnet   *subnet       // nil while its request head is incomplete
	inSubnet *list.Element // in subnet.conns
	age      *list.Element // in fairQueue.incomplete or fairQueue.ready
}

// subnet queues the ready connections of one /24 or /48. An emptied subnet stays until its
// next turn, so that connecting one at a time earns no priority (the new and old flows of
// FQ-CoDel, RFC 8290, 4.2).
type subnet struct {
	network    netip.Prefix
	conns      list.List     // of *queuedConn
	inRotation *list.Element // in fairQueue.rotation
	fresh      *list.Element // in fairQueue.fresh, until its first connection is served
}

// fairQueue is the pure part of the accept queue. It decides which connection is served next
// and which is evicted.
type fairQueue struct {
	incomplete list.List // of *queuedConn, oldest first
	ready      list.List // of *queuedConn, from all subnets, in the order they became ready
	rotation   list.List // of *subnet; the front is next
	fresh      list.List // of *subnet, none of them empty
	subnets    map[netip.Prefix]*subnet
	longest    *subnet // as of its last growth; nil once it is removed
	bytes      int     // sum of queuedConn.bytes
}

func (q *fairQueue) len() int { return q.incomplete.Len() + q.ready.Len() }

func (q *fairQueue) add(c *queuedConn) { c.age = q.incomplete.PushBack(c) }

// markReady moves a connection whose head is complete to the queue of its client's subnet.
func (q *fairQueue) markReady(c *queuedConn, client netip.Addr) {
	q.incomplete.Remove(c.age)
	network := address.Network(client)
	l := q.subnets[network]
	if l == nil {
		l = &subnet{network: network}
		l.inRotation, l.fresh = q.rotation.PushBack(l), q.fresh.PushBack(l)
		q.subnets[l.network] = l
	}
	c.subnet, c.inSubnet = l, l.conns.PushBack(c)
	c.age = q.ready.PushBack(c)
	if q.longest == nil || l.conns.Len() > q.longest.conns.Len() {
		q.longest = l
	}
}

// charge updates the unread bytes of a ready connection, and returns false if they do not fit.
// A request head always fits. A quarter of the limit is reserved for the priority lane.
func (q *fairQueue) charge(c *queuedConn, bytes int) bool {
	bytes = max(0, bytes-limits.AcceptHead)
	q.bytes += bytes - c.bytes
	c.bytes = bytes
	most := limits.AcceptUnread
	if c.subnet.fresh == nil || c.inSubnet.Prev() != nil {
		most -= most / 4
	}
	return bytes == 0 || q.bytes <= most
}

func (q *fairQueue) remove(c *queuedConn) {
	if c.subnet == nil {
		q.incomplete.Remove(c.age)
		return
	}
	q.ready.Remove(c.age)
	q.bytes -= c.bytes
	if c.subnet.conns.Remove(c.inSubnet); c.subnet.conns.Len() == 0 && c.subnet.fresh != nil {
		q.removeSubnet(c.subnet)
	}
}

// newestAfter is the wait from which a subnet's newest connection is served first. In a queue that
// does not drain, the oldest belongs to the client that is about to give up.
const newestAfter = 2 * time.Second

// next removes and returns the connection to serve now, or nil.
func (q *fairQueue) next(now time.Time, admit func(lane) bool) *queuedConn {
	var l *subnet
	switch {
	case q.ready.Len() > 0 && admit(normalLane):
		for l = front[subnet](&q.rotation); l.conns.Len() == 0; l = front[subnet](&q.rotation) {
			q.removeSubnet(l)
		}
	case q.fresh.Len() > 0 && admit(priorityLane):
		l = front[subnet](&q.fresh)
	default:
		return nil
	}
	q.unfresh(l)
	q.rotation.MoveToBack(l.inRotation)

	c := front[queuedConn](&l.conns)
	if now.Sub(c.readyAt) >= newestAfter {
		c = l.conns.Back().Value.(*queuedConn)
	}
	q.remove(c)
	return c
}

func (q *fairQueue) unfresh(l *subnet) {
	if l.fresh != nil {
		q.fresh.Remove(l.fresh)
		l.fresh = nil
	}
}

func (q *fairQueue) removeSubnet(l *subnet) {
	q.unfresh(l)
	q.rotation.Remove(l.inRotation)
	delete(q.subnets, l.network)
	if q.longest == l {
		q.longest = nil
	}
}

// overdue returns a connection that has been incomplete for the timeout, or nil.
func (q *fairQueue) overdue(now time.Time, timeout time.Duration) *queuedConn {
	return oldestBefore(&q.incomplete, now.Add(-timeout))
}

// expired returns a connection that has been ready for limits.AcceptWait, or nil. Its client may
// have left without a FIN, or would leave before its welcome.
func (q *fairQueue) expired(now time.Time) *queuedConn {
	if c := front[queuedConn](&q.ready); c != nil && now.Sub(c.readyAt) >= limits.AcceptWait {
		return c
	}
	return nil
}

// Ready connections are evicted only in a flood: there are more than the kernel's queue holds
// (somaxconn), and one subnet has more than a mass reconnect would give it.
const floodSize, longSubnet = 4096, 16

// victim returns the connection to evict among those accepted by the cutoff, or nil.
func (q *fairQueue) victim(cutoff time.Time) *queuedConn {
	if q.ready.Len() > max(floodSize, q.incomplete.Len()) && q.longest != nil && q.longest.conns.Len() > longSubnet {
		return oldestBefore(&q.longest.conns, cutoff)
	}
	return oldestBefore(&q.incomplete, cutoff)
}

func oldestBefore(conns *list.List, cutoff time.Time) *queuedConn {
	if c := front[queuedConn](conns); c != nil && !c.accepted.After(cutoff) {
		return c
	}
	return nil
}

func front[T any](l *list.List) *T {
	if l.Len() == 0 {
		return nil
	}
	return l.Front().Value.(*T)
}
