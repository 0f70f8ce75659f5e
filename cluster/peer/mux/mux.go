// Package mux connects the event loop to the peer links. It queues the messages
// that other nodes send and dispatches them on the loop by [Kind], in the order
// in which each node sent them.
//
// When the loop is short of time, reliable messages wait for its next round, and
// unreliable ones overtake them. So an overloaded node still takes part in Raft
// and sends its heartbeats, and its peers do not add a failover to its load.
//
// The queue is bounded. When it is full, senders of reliable messages block and
// unreliable messages are dropped.
package mux

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/rookery-im/rookery/cluster/peer"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/overload"
	"github.com/rookery-im/rookery/internal/invariant"
)

var errClosed = errors.New("mux: closed")

// Mux is the inbound queue and demultiplexer of a node. It implements
// peer.Handler. A standalone node has a Mux without links.
type Mux struct {
	// Immutable once the loop runs.
	wake     func()
	log      *slog.Logger
	received *prometheus.CounterVec
	dropped  *prometheus.CounterVec

	// Owned by the loop.
	handlers [kinds]func(from string, payload []byte) error
	onLost   [kinds]func(to string, payloads [][]byte)
	onExit   func(node string)
	spare    []envelope
	deferred []envelope // reliable events for which Dispatch had no time

	mu      sync.Mutex
	notFull sync.Cond // signalled when the loop empties the queue, and by Close
	links   *peer.Links
	closed  bool
	woken   bool // wake was called since the last Dispatch
	queue   []envelope
	bytes   int // size of queue
	behind  int // size of deferred
}

// envelope is one queued event about a peer.
type envelope struct {
	node       string
	msgs       [][]byte
	unreliable bool
	lost       bool // msgs were sent to the node and may not have arrived
	exited     bool // the node's process has exited; msgs is empty
	deferredAt time.Time
}

// New returns a Mux that calls wake when the loop should call Dispatch.
func New(wake func(), log *slog.Logger, r prometheus.Registerer) *Mux {
	counter := func(name, help string) *prometheus.CounterVec {
		return promauto.With(r).NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{"kind"})
	}
	m := &Mux{
		onExit: func(string) {}, wake: wake, log: log,
		received: counter("rookery_office_bodies_total", "Messages received from other nodes, by kind."),
		dropped:  counter("rookery_office_dropped_total", "Messages from other nodes that were dropped because the queue was full or their kind was unknown, by kind."),
	}
	m.notFull.L = &m.mu
	return m
}

// Handle sets the handler of a kind. The handler gets each message without its
// first byte and may keep it. An error means that the message is malformed.
func (m *Mux) Handle(k Kind, f func(from string, payload []byte) error) { m.handlers[k] = f }

// HandleLost sets the handler for messages of a kind that Send accepted, but that
// may not have arrived before their receiver exited.
func (m *Mux) HandleLost(k Kind, f func(to string, payloads [][]byte)) { m.onLost[k] = f }

// HandleExit sets the function to call when a peer's process has exited. It runs
// after all messages from that peer have been dispatched.
func (m *Mux) HandleExit(f func(node string)) { m.onExit = f }

// Open gives the Mux its links. Close closes them.
func (m *Mux) Open(l *peer.Links) {
	m.mu.Lock()
	defer m.mu.Unlock()
	invariant.Check(m.links == nil, "the mux is already open")
	m.links = l
}

func (m *Mux) currentLinks() *peer.Links {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.links
}

// Send sends a message made by NewMessage. It arrives once and in order while
// both nodes run. An error means that it will never arrive.
func (m *Mux) Send(to string, msg []byte) error { return m.send((*peer.Links).Send, to, msg) }

// SendSoon is Send, but the message may wait up to limits.LinkDelay for another.
func (m *Mux) SendSoon(to string, msg []byte) error { return m.send((*peer.Links).SendSoon, to, msg) }

func (m *Mux) send(by func(*peer.Links, string, []byte) error, to string, msg []byte) error {
	l := m.currentLinks()
	if l == nil {
		return fmt.Errorf("%w: %s: this node has no peer links", peer.ErrUnknown, to)
	}
	return by(l, to, msg)
}

// SendUnreliable sends a message that may be lost.
func (m *Mux) SendUnreliable(to string, msg []byte) {
	if l := m.currentLinks(); l != nil {
		l.SendUnreliable(to, msg)
	}
}

// Sender returns a function that copies a payload into a message of kind k and
// sends it.
func (m *Mux) Sender(k Kind) func(to string, payload []byte) error {
	return func(to string, payload []byte) error {
		return m.Send(to, append(NewMessage(k, len(payload)), payload...))
	}
}

// Receive queues reliable messages. It blocks while the queue is full.
func (m *Mux) Receive(ctx context.Context, from string, msgs [][]byte) error {
	m.mu.Lock()
	if m.full() {
		m.awaitSpace(ctx)
	}
	switch {
	case m.closed:
		m.mu.Unlock()
		return errClosed
	case ctx.Err() != nil:
		m.mu.Unlock()
		return fmt.Errorf("mux: queue messages from a peer: %w", ctx.Err())
	}
	m.putAndUnlock(envelope{node: from, msgs: msgs})
	return nil
}

func (m *Mux) full() bool { return m.bytes+m.behind >= limits.PeerQueueBytes }

// awaitSpace also returns when the Mux is closed or the context ends. It needs mu.
func (m *Mux) awaitSpace(ctx context.Context) {
	stop := context.AfterFunc(ctx, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.notFull.Broadcast()
	})
	defer stop()
	for m.full() && !m.closed && ctx.Err() == nil {
		m.notFull.Wait()
	}
}

// ReceiveUnreliable queues unreliable messages, or drops them if the queue is full.
func (m *Mux) ReceiveUnreliable(from string, msgs [][]byte) {
	m.mu.Lock()
	if m.closed || m.bytes >= limits.PeerQueueBytes {
		m.mu.Unlock()
		for _, msg := range msgs {
			m.dropped.WithLabelValues(kindOf(msg).String()).Inc()
		}
		return
	}
	m.putAndUnlock(envelope{node: from, msgs: msgs, unreliable: true})
}

// Lost queues messages that may not have reached a peer. The link's send buffer
// already bounds them.
func (m *Mux) Lost(to string, msgs [][]byte) {
	m.mu.Lock()
	m.putAndUnlock(envelope{node: to, msgs: msgs, lost: true})
}

// Exited queues the news that a peer's process has exited, behind its messages.
func (m *Mux) Exited(node string) {
	m.mu.Lock()
	m.putAndUnlock(envelope{node: node, exited: true})
}

// putAndUnlock unlocks before it wakes the loop, because the loop takes the lock
// as soon as it wakes.
func (m *Mux) putAndUnlock(e envelope) {
	wake := !m.woken && e.urgent()
	m.woken = m.woken || wake
	m.queue = append(m.queue, e)
	m.bytes += e.size()
	m.mu.Unlock()
	if wake {
		m.wake()
	}
}

func (e envelope) size() (n int) {
	const overhead = 64
	for _, msg := range e.msgs {
		n += len(msg) + overhead
	}
	return n
}

// urgent reports whether the loop must be woken. Idle heartbeats can wait: the
// loop dispatches them just before its next tick, and timeouts only count ticks.
func (e envelope) urgent() bool {
	return e.lost || slices.ContainsFunc(e.msgs, func(msg []byte) bool { return kindOf(msg) != RaftIdle && kindOf(msg) != HeartbeatIdle })
}

// Dispatch passes the queue to the handlers: all unreliable messages, and the others for
// as long as more returns true. Only the loop calls it.
func (m *Mux) Dispatch(more func() bool) {
	m.mu.Lock()
	queue, behind := m.queue, m.behind
	m.queue, m.bytes, m.woken = m.spare[:0], 0, false
	m.mu.Unlock()
	m.spare = queue
	if len(queue)+len(m.deferred) == 0 {
		return
	}
	for len(m.deferred) > 0 {
		e := &m.deferred[0]
		behind -= e.size()
		if !m.handle(e, more) {
			behind += e.size()
			break
		}
		*e, m.deferred = envelope{}, m.deferred[1:]
	}
	for _, e := range queue {
		if !e.unreliable && m.Pending() || !m.handle(&e, more) {
			e.deferredAt = time.Now()
			m.deferred, behind = append(m.deferred, e), behind+e.size()
		}
	}
	clear(queue)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.behind = behind
	m.notFull.Broadcast()
}

// Pending reports whether the last Dispatch left messages. Only the loop calls it.
func (m *Mux) Pending() bool { return len(m.deferred) > 0 }

// Backlog returns what the last Dispatch left. Only the loop calls it.
func (m *Mux) Backlog() overload.Backlog {
	if !m.Pending() {
		return overload.Backlog{}
	}
	const itemBytes = 128 // a message is a batch of requests of about this size
	m.mu.Lock()
	defer m.mu.Unlock()
	return overload.Backlog{Items: m.behind / itemBytes, Wait: time.Since(m.deferred[0].deferredAt)}
}

// handle dispatches an event. If it returns false, e holds the remaining messages.
func (m *Mux) handle(e *envelope, more func() bool) bool {
	switch {
	case e.lost:
		m.dispatchLost(*e)
	case e.exited:
		m.onExit(e.node)
	default:
		for ; len(e.msgs) > 0; e.msgs = e.msgs[1:] {
			if !e.unreliable && !more() {
				return false
			}
			m.dispatch(e.node, e.msgs[0])
		}
	}
	return true
}

func (m *Mux) dispatch(from string, msg []byte) {
	k := kindOf(msg)
	if m.handlers[k] == nil { // probably from a newer version
		m.dropped.WithLabelValues(k.String()).Inc()
		return
	}
	m.received.WithLabelValues(k.String()).Inc()
	if err := m.handlers[k](from, msg[1:]); err != nil {
		m.log.Warn("dropping a malformed message from a peer", "node", from, "kind", k, "err", err)
	}
}

// dispatchLost returns messages to their senders, kind by kind and in order.
func (m *Mux) dispatchLost(e envelope) {
	var lost [kinds][][]byte
	for _, msg := range e.msgs {
		lost[kindOf(msg)] = append(lost[kindOf(msg)], msg[min(1, len(msg)):])
	}
	m.log.Warn("peer exited; messages sent to it may not have arrived", "node", e.node, "messages", len(e.msgs))
	for k, payloads := range lost {
		if len(payloads) > 0 && m.onLost[k] != nil {
			m.onLost[k](e.node, payloads)
		}
	}
}

// Close rejects further messages and closes the links.
func (m *Mux) Close() {
	m.mu.Lock()
	links := m.links
	m.closed = true
	m.notFull.Broadcast()
	m.mu.Unlock()
	if links != nil {
		links.Close()
	}
}
