package auth

import (
	"container/list"
	"context"
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/address"
)

// Why a password is not looked at now.
var (
	// ErrClientBusy: this client has too many waiting already.
	ErrClientBusy = errors.New("too many password checks of this address are waiting")
	// ErrBusy: too many are waiting in all.
	ErrBusy = errors.New("too many password checks are waiting")
)

// places hands out a fixed number of places. Who finds none waits in the queue
// of their client; a place that becomes free goes to the clients in turn, so
// that one client with many waiting delays another by one turn at most. Every
// other place is for clients that have not guessed wrong lately, so that people
// are let in while guesses come from however many addresses.
type places struct {
	// immutable
	queue     int
	perClient int
	metrics   *Metrics
	clock     func() time.Time

	mu      sync.Mutex
	free    int
	waiting int
	lines   map[netip.Prefix]*line
	turns   [2]list.List // of *line, none empty; the front is next. In the second are those who guessed wrong
	second  bool         // the last place went to one of the second
	wrong   lately       // clients that guessed
	asked   lately       // networks
	rests
}

// line is the queue of one client, first come first.
type line struct {
	client  netip.Prefix
	waiters *list.List // of chan struct{}, closed when the place is given
	turns   *list.List
	turn    *list.Element
	rare    bool // its first is, see rests
}

func newPlaces(n, queue, perClient int, m *Metrics, clock func() time.Time) *places {
	return &places{
		queue: queue, perClient: perClient, metrics: m, clock: clock, free: n, lines: make(map[netip.Prefix]*line),
	}
}

// take waits for a place; every nil is followed by one give.
func (p *places) take(ctx context.Context, client netip.Prefix) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	p.mu.Lock()
	p.asked.add(address.Network(client.Addr()), p.clock())
	if p.free > 0 {
		p.free--
		p.metrics.hashing.Inc()
		p.mu.Unlock()
		return nil
	}
	l, place, err := p.enqueueLocked(client)
	p.cutLocked()
	p.mu.Unlock()
	if err != nil {
		return err
	}
	ready := place.Value.(chan struct{})
	select {
	case <-ready:
		return nil
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-ready: // given at the same moment: pass it on
		p.giveLocked()
	default:
		p.leaveLocked(l, place)
	}
	p.metrics.turned.WithLabelValues("gave_up").Inc()
	return ctx.Err()
}

// rarePart of the queue is there beyond it, for rare clients.
const rarePart = 16

func (p *places) enqueueLocked(client netip.Prefix) (*line, *list.Element, error) {
	l := p.lines[client]
	if l != nil && l.waiters.Len() >= p.perClient || p.perClient == 0 {
		p.metrics.turned.WithLabelValues("client_queue_full").Inc()
		return nil, nil, ErrClientBusy
	}
	rare := p.asked.times(address.Network(client.Addr()), p.clock()) <= rareAsks
	if p.waiting >= p.queue && (!rare || p.waiting >= p.queue+p.queue/rarePart) {
		p.metrics.turned.WithLabelValues("queue_full").Inc()
		return nil, nil, ErrBusy
	}
	if l == nil {
		l = &line{client: client, waiters: list.New(), turns: &p.turns[0], rare: rare}
		if p.wrong.times(client, p.clock()) > 0 {
			l.turns = &p.turns[1]
		}
		l.turn = l.turns.PushBack(l)
		p.lines[client] = l
	}
	p.waiting++
	p.metrics.waiting.Set(float64(p.waiting))
	return l, l.waiters.PushBack(make(chan struct{})), nil
}

// leaveLocked takes one out of its line, and an empty line out of the turns.
func (p *places) leaveLocked(l *line, place *list.Element) {
	l.waiters.Remove(place)
	p.waiting--
	p.metrics.waiting.Set(float64(p.waiting))
	if l.waiters.Len() == 0 {
		l.turns.Remove(l.turn)
		delete(p.lines, l.client)
	}
}

func (p *places) give() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.giveLocked()
}

func (p *places) giveLocked() {
	first, second := p.turns[0].Front(), p.turns[1].Front()
	p.second = first == nil || second != nil && !p.second
	next := first
	if p.second {
		next = second
	}
	if next == nil {
		p.free++
		p.metrics.hashing.Dec()
		return
	}
	p.serveLocked(next.Value.(*line))
}

func (p *places) serveLocked(l *line) {
	l.rare = false
	l.turns.MoveToBack(l.turn)
	place := l.waiters.Front()
	p.leaveLocked(l, place)
	close(place.Value.(chan struct{}))
}

// guessed remembers that a client was wrong.
func (p *places) guessed(client netip.Prefix) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wrong.add(client, p.clock())
}
