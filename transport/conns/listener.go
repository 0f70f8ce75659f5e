package conns

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/transport/porch"
)

// The pauses after a failed accept.
const (
	acceptPauseMin = 5 * time.Millisecond
	acceptPauseMax = time.Second
)

// listeners are those to be closed when the node goes away.
type listeners struct {
	mu  sync.Mutex
	all []*listener // nil once closed
	off bool
}

func (ls *listeners) add(l *listener) error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.off {
		return l.Close()
	}
	ls.all = append(ls.all, l)
	return nil
}

func (ls *listeners) close() error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.off = true
	var errs []error
	for _, l := range ls.all {
		errs = append(errs, l.Close())
	}
	ls.all = nil
	return errors.Join(errs...)
}

// listener goes on after errors.
type listener struct {
	net.Listener
	log     *slog.Logger
	failed  prometheus.Counter
	proxies []netip.Prefix
	admit   func(porch.Turn) bool // asked before each accept; nil where a porch does that
	closed  chan struct{}
	once    sync.Once
	err     error // of Close
}

// Listen wraps a listener so that nothing but closing it ends Accept. When
// descriptors or memory run out it pauses, up to a second, and tries again:
// whoever is waiting stays in the kernel's queue. StopAccepting closes it.
// While people talk it takes so many a second, see door; in which order, see package porch.
// Connections of Config.Proxies have the addresses that their proxy names.
func (c *Conns) Listen(l net.Listener) net.Listener {
	w := &listener{Listener: l, log: c.log, failed: c.metrics.acceptFail, proxies: c.cfg.Proxies, admit: c.admit, closed: make(chan struct{})}
	switch p, err := porch.Before(l, porch.Config{
		Room: c.lobby.roomBefore, Patience: limits.HandshakeTimeout, Grace: lobbyGrace, Admit: c.admit, Client: c.client,
		Dismissed: c.metrics.drops.WithLabelValues(dropPorch).Inc, Clock: c.cfg.Clock,
	}); {
	case err == nil:
		w.Listener, w.admit = p, nil
	case !errors.Is(err, errors.ErrUnsupported):
		c.log.Warn("newcomers are taken as they come: a flood of them keeps all others waiting", "err", err)
	}
	if err := c.listeners.add(w); err != nil {
		c.log.Warn("closing a listener", "err", err)
	}
	return w
}

// admit says whether one more may come in now.
func (c *Conns) admit(turn porch.Turn) bool {
	switch {
	case c.lobby.young() > 0:
		return false
	case turn == porch.Ahead:
		return c.door.letAhead()
	default:
		return c.door.wait() == 0
	}
}

// rest for a while; false says that the listener was closed.
func (l *listener) rest(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-l.closed:
		return false
	}
}

// Accept returns only connections and net.ErrClosed.
func (l *listener) Accept() (net.Conn, error) {
	pause := time.Duration(0)
	for l.admit != nil && !l.admit(porch.InTurn) {
		if !l.rest(doorLook) {
			return nil, net.ErrClosed
		}
	}
	for {
		conn, err := l.Listener.Accept()
		if err == nil {
			return fromProxy(conn, l.proxies), nil
		}
		select {
		case <-l.closed:
			return nil, net.ErrClosed
		default:
		}
		if errors.Is(err, net.ErrClosed) {
			return nil, err
		}
		l.failed.Inc()
		if pause == 0 {
			l.log.Warn("accept failed; the listener pauses", "err", err)
		}
		pause = min(max(2*pause, acceptPauseMin), acceptPauseMax)
		if !l.rest(pause) {
			return nil, net.ErrClosed
		}
	}
}

// Close may be called more than once.
func (l *listener) Close() error {
	l.once.Do(func() {
		close(l.closed)
		l.err = l.Listener.Close()
	})
	return l.err
}
