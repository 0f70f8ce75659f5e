package admission

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

func newFairQueue() *fairQueue { return &fairQueue{subnets: map[netip.Prefix]*subnet{}} }

// addReady queues ready connections, numbered from fd.
func (q *fairQueue) addReady(fd int, from ...string) {
	for i, a := range from {
		c := &queuedConn{fd: fd + i}
		q.add(c)
		q.markReady(c, netip.MustParseAddr(a))
	}
}

// drain serves connections through one lane until it returns none.
func (q *fairQueue) drain(by lane) (fds []int) {
	admit := func(t lane) bool { return t == by }
	for c := q.next(time.Time{}, admit); c != nil; c = q.next(time.Time{}, admit) {
		fds = append(fds, c.fd)
	}
	return fds
}

func TestSubnetsTakeTurns(t *testing.T) {
	q := newFairQueue()
	q.addReady(1, "192.0.2.1", "192.0.2.2", "::ffff:192.0.2.3", "2001:db8:1:1::1", "2001:db8:1:2::1", "198.51.100.1")
	if got := q.drain(normalLane); !slices.Equal(got, []int{1, 4, 6, 2, 5, 3}) {
		t.Error(got)
	}
}

func TestFirstOfASubnetHasPriority(t *testing.T) {
	q := newFairQueue()
	q.addReady(1, "192.0.2.1", "192.0.2.2", "198.51.100.1")
	if got := q.drain(priorityLane); !slices.Equal(got, []int{1, 3}) {
		t.Error(got)
	}
	q.addReady(4, "198.51.100.1")
	if got := q.drain(priorityLane); got != nil {
		t.Errorf("connecting one at a time jumps the queue: %v", got)
	}
}

// In a queue that does not drain, the oldest connection's client is about to give up.
func TestBacklogIsServedNewestFirst(t *testing.T) {
	for waited, want := range map[time.Duration]int{newestAfter - 1: 1, newestAfter: 3} {
		q := newFairQueue()
		q.addReady(1, "192.0.2.1", "192.0.2.2", "192.0.2.3")
		if c := q.next(time.Time{}.Add(waited), func(lane) bool { return true }); c.fd != want {
			t.Errorf("after %v: connection %d is served, want %d", waited, c.fd, want)
		}
	}
}

func TestEvictionVictim(t *testing.T) {
	for _, c := range []struct {
		name           string
		networks, each int
		incomplete     bool // the victim is the incomplete connection
	}{
		{"a burst", 1, floodSize, true}, {"a mass reconnect", floodSize, 2, true},
		{"a flood", 1, floodSize + 1, false}, {"a flood of several networks", 3, floodSize, false},
	} {
		q, incomplete := newFairQueue(), &queuedConn{}
		q.add(incomplete)
		for i := range c.networks * c.each {
			q.addReady(1, fmt.Sprintf("2001:db8:%x::1", i%c.networks))
		}
		if got := q.victim(incomplete.accepted); got == nil || (got == incomplete) != c.incomplete {
			t.Errorf("%s: %v", c.name, got)
		}
		if q.victim(incomplete.accepted.Add(-1)) != nil {
			t.Errorf("%s: within the grace", c.name)
		}
	}
}

func TestQueueIsBoundedInBytesAndTime(t *testing.T) {
	q := newFairQueue()
	charge := func(from string, bytes int) bool {
		q.addReady(1, from)
		return q.charge(q.ready.Back().Value.(*queuedConn), bytes)
	}
	got := []bool{charge("192.0.2.1", limits.AcceptUnread/4*3), charge("192.0.2.1", 100), charge("192.0.2.1", 1<<20), charge("198.51.100.1", 1<<20), charge("203.0.113.1", limits.AcceptUnread/4)}
	if !slices.Equal(got, []bool{true, true, false, true, false}) {
		t.Errorf("room for them: %v", got)
	}
	if later := (time.Time{}).Add(limits.AcceptWait); q.expired(later) == nil || q.expired(later.Add(-1)) != nil {
		t.Error("the queue's timeout is too long or too short")
	}
	if q.drain(normalLane); q.bytes != 0 {
		t.Errorf("%d bytes are left", q.bytes)
	}
}

// In any sequence of operations, each ready connection is served once, and subnets do not pile
// up.
func TestEveryReadyConnectionIsServedOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q, here := newFairQueue(), []*queuedConn{}
		out := func(c *queuedConn) { here = slices.DeleteFunc(here, func(o *queuedConn) bool { return o == c }) }
		t.Repeat(map[string]func(*rapid.T){
			"join": func(t *rapid.T) {
				c := &queuedConn{}
				q.add(c)
				q.markReady(c, netip.AddrFrom4([4]byte{10, 0, rapid.ByteMax(4).Draw(t, "network"), 1}))
				here = append(here, c)
			},
			"leave": func(t *rapid.T) {
				if len(here) > 0 {
					c := here[rapid.IntRange(0, len(here)-1).Draw(t, "who")]
					q.remove(c)
					out(c)
				}
			},
			"next": func(t *rapid.T) {
				by := rapid.SampledFrom([]lane{normalLane, priorityLane}).Draw(t, "by")
				out(q.next(time.Time{}, func(t lane) bool { return t == by }))
			},
		})
		if n, accepted := q.len(), len(q.drain(normalLane)); n != len(here) || accepted != n {
			t.Fatalf("%d wait, %d are counted, %d come in", len(here), n, accepted)
		}
		q.addReady(0, "192.0.2.1")
		if q.drain(normalLane); len(q.subnets) != 1 || q.rotation.Len() != 1 {
			t.Fatalf("%d subnets are left", len(q.subnets))
		}
	})
}
