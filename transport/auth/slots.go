package auth

import (
	"container/list"
	"context"
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/rookery-im/rookery/transport/internal/address"
)

// Errors for a full hash queue.
var (
	// ErrClientBusy: this client has too many waiting already.
	ErrClientBusy = errors.New("too many password checks from this address are waiting")
	// ErrBusy: too many are waiting in all.
	ErrBusy = errors.New("too many password checks are waiting")
)

// hashSlots is a fair semaphore. Each client has its own queue, and a free slot goes to the clients
// round-robin, so a client with many waiters delays another by one hash at most. Every second slot
// goes to clients without a recent wrong password. Real users therefore get in while many addresses
// are guessing.
type hashSlots struct {
	// immutable
	queue     int
	perClient int
	metrics   *Metrics
	clock     func() time.Time

	mu            sync.Mutex
	free          int
	waiting       int
	queues        map[netip.Prefix]*clientQueue
	rings         [2]list.List  // of non-empty *clientQueue, next in front; [1] holds clients with a recent wrong password
	servedSuspect bool          // the last slot went to rings[1]
	failures      recentCounter // wrong passwords per client
	requests      recentCounter // requests per subnet
	cooldowns
}

// clientQueue is the FIFO of one client's waiters.
type clientQueue struct {
	client   netip.Prefix
	waiters  *list.List // of chan struct{}, closed when the waiter gets a slot
	ring     *list.List
	position *list.Element
	rare     bool // the first waiter may interrupt a cooldown
}

func newHashSlots(n, queue, perClient int, m *Metrics, clock func() time.Time) *hashSlots {
	return &hashSlots{
		queue: queue, perClient: perClient, metrics: m, clock: clock, free: n, queues: make(map[netip.Prefix]*clientQueue),
	}
}

// acquire waits for a slot. After a nil error the caller must release it.
func (p *hashSlots) acquire(ctx context.Context, client netip.Prefix) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	p.mu.Lock()
	p.requests.add(address.Network(client.Addr()), p.clock())
	if p.free > 0 {
		p.free--
		p.metrics.hashing.Inc()
		p.mu.Unlock()
		return nil
	}
	l, slot, err := p.enqueueLocked(client)
	p.interruptLocked()
	p.mu.Unlock()
	if err != nil {
		return err
	}
	ready := slot.Value.(chan struct{})
	select {
	case <-ready:
		return nil
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-ready: // granted at the same moment: pass the slot on
		p.releaseLocked()
	default:
		p.leaveLocked(l, slot)
	}
	p.metrics.rejected.WithLabelValues("gave_up").Inc()
	return ctx.Err()
}

// Rare clients may exceed the queue limit by 1/rarePart.
const rarePart = 16

func (p *hashSlots) enqueueLocked(client netip.Prefix) (*clientQueue, *list.Element, error) {
	l := p.queues[client]
	if l != nil && l.waiters.Len() >= p.perClient || p.perClient == 0 {
		p.metrics.rejected.WithLabelValues("client_queue_full").Inc()
		return nil, nil, ErrClientBusy
	}
	rare := p.requests.count(address.Network(client.Addr()), p.clock()) <= rareRequests
	if p.waiting >= p.queue && (!rare || p.waiting >= p.queue+p.queue/rarePart) {
		p.metrics.rejected.WithLabelValues("queue_full").Inc()
		return nil, nil, ErrBusy
	}
	if l == nil {
		l = &clientQueue{client: client, waiters: list.New(), ring: &p.rings[0], rare: rare}
		if p.failures.count(client, p.clock()) > 0 {
			l.ring = &p.rings[1]
		}
		l.position = l.ring.PushBack(l)
		p.queues[client] = l
	}
	p.waiting++
	p.metrics.waiting.Set(float64(p.waiting))
	return l, l.waiters.PushBack(make(chan struct{})), nil
}

// leaveLocked removes a waiter from its queue, and an empty queue from its ring.
func (p *hashSlots) leaveLocked(l *clientQueue, slot *list.Element) {
	l.waiters.Remove(slot)
	p.waiting--
	p.metrics.waiting.Set(float64(p.waiting))
	if l.waiters.Len() == 0 {
		l.ring.Remove(l.position)
		delete(p.queues, l.client)
	}
}

func (p *hashSlots) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.releaseLocked()
}

func (p *hashSlots) releaseLocked() {
	first, second := p.rings[0].Front(), p.rings[1].Front()
	p.servedSuspect = first == nil || second != nil && !p.servedSuspect
	next := first
	if p.servedSuspect {
		next = second
	}
	if next == nil {
		p.free++
		p.metrics.hashing.Dec()
		return
	}
	p.serveLocked(next.Value.(*clientQueue))
}

func (p *hashSlots) serveLocked(l *clientQueue) {
	l.rare = false
	l.ring.MoveToBack(l.position)
	slot := l.waiters.Front()
	p.leaveLocked(l, slot)
	close(slot.Value.(chan struct{}))
}

// recordFailure notes a wrong password from a client.
func (p *hashSlots) recordFailure(client netip.Prefix) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failures.add(client, p.clock())
}
