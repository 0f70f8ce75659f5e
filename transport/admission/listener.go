package admission

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

const (
	// retryInterval is how often waiting connections are offered to the accept limiter.
	retryInterval = 5 * time.Millisecond

	// halfCloseWithin is how soon after its request a client closes its side, if it still wants the
	// response. That allows for one retransmission.
	halfCloseWithin = 500 * time.Millisecond

	// The back-off after a failed accept.
	acceptPauseMin = 5 * time.Millisecond
	acceptPauseMax = time.Second
)

// queueConfig configures an accept queue. Accept calls its functions.
type queueConfig struct {
	limit     func() int    // connections that may be queued now; further ones wait in the kernel
	timeout   time.Duration // for a request head to arrive
	grace     time.Duration // for which a connection is safe from eviction
	halfClose time.Duration // see halfCloseWithin
	allow     func(lane) bool
	// client returns the client's address and its part of the bytes received so
	// far. That part is empty while a PROXY header is incomplete.
	client    func(peer netip.Addr, received []byte) (netip.Addr, []byte)
	evicted   func() // counts an eviction or a timeout
	abandoned func() // counts a ready connection that its client has closed
	// lost reports a connection that has waited for its turn in vain, and whether its subnet had any.
	lost  func(subnet netip.Prefix, hadTurn bool)
	clock func() time.Time
}

// listener applies the accept rate and survives errors.
type listener struct {
	net.Listener
	gate   *Gate
	queued bool // Listener is an accept queue, which applies the rate itself
	closed chan struct{}
	close  func() error
}

// Listen wraps a listener with the accept queue, the accept rate and the PROXY
// protocol. Its Accept fails only once it is closed, which StopAccepting does.
// When descriptors or memory run out it backs off and tries again.
func (g *Gate) Listen(inner net.Listener) net.Listener {
	l := &listener{Listener: inner, gate: g, closed: make(chan struct{})}
	l.close = sync.OnceValue(func() error {
		close(l.closed)
		return l.Listener.Close()
	})
	switch q, err := newAcceptQueue(inner, queueConfig{
		limit: g.pending.acceptQueueLimit, timeout: limits.HandshakeTimeout, grace: evictionGrace, halfClose: halfCloseWithin,
		allow: g.allow, client: g.clientOf, lost: g.lost, clock: g.cfg.Clock,
		evicted: g.cfg.Drops.WithLabelValues(dropAcceptQueue).Inc, abandoned: g.cfg.Drops.WithLabelValues(dropAbandoned).Inc,
	}); {
	case err == nil:
		l.Listener, l.queued = q, true
	case !errors.Is(err, errors.ErrUnsupported):
		g.cfg.Log.Warn("cannot create the fair accept queue; a connection flood will delay all new clients", "err", err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.Draining() {
		g.listeners = append(g.listeners, l)
	} else if err := l.Close(); err != nil {
		g.cfg.Log.Warn("cannot close the listener", "err", err)
	}
	return l
}

// StopAccepting closes the listeners, and makes AcquireSlot and Admit refuse.
func (g *Gate) StopAccepting() (err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.draining.Store(true)
	for _, l := range g.listeners {
		err = errors.Join(err, l.Close())
	}
	g.listeners = nil
	return err
}

// allow reports whether net/http may be given one more connection now, and counts it.
func (g *Gate) allow(by lane) bool {
	switch {
	case g.pending.full():
		return false
	case by == priorityLane:
		return g.rate.allowPriority()
	}
	return !g.congested.any() && g.rate.allow()
}

// SetCongested reports whether further hellos would have to wait on a loop. While they would on any, new
// connections stay in the accept queue, where they cost least. Only the priority lane goes on.
func (g *Gate) SetCongested(loop int, congested bool) { g.congested.set(loop, congested) }

// loopFlags has a flag for each loop.
type loopFlags struct{ bits atomic.Uint32 }

func (f *loopFlags) any() bool { return f.bits.Load() != 0 }

func (f *loopFlags) set(loop int, on bool) {
	if bit := uint32(1) << loop; on {
		f.bits.Or(bit)
	} else {
		f.bits.And(^bit)
	}
}

// Accept returns a connection or net.ErrClosed.
func (l *listener) Accept() (net.Conn, error) {
	for !l.queued && !l.gate.allow(normalLane) {
		if !sleep(retryInterval, l.closed) {
			return nil, net.ErrClosed
		}
	}
	cfg := &l.gate.cfg
	for pause := acceptPauseMin; ; pause = min(2*pause, acceptPauseMax) {
		conn, err := l.Listener.Accept()
		if err == nil {
			return fromProxy(conn, cfg.Proxies), nil
		}
		select {
		case <-l.closed:
			return nil, net.ErrClosed
		default:
		}
		if errors.Is(err, net.ErrClosed) {
			return nil, err
		}
		cfg.AcceptErrors.Inc()
		if pause == acceptPauseMin {
			cfg.Log.Warn("accept failed; retrying with back-off", "err", err)
		}
		if !sleep(pause, l.closed) {
			return nil, net.ErrClosed
		}
	}
}

// Close may be called more than once.
func (l *listener) Close() error { return l.close() }
