package admission

import (
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/poll"
)

const (
	// evictionGrace is how long a waiting connection is safe from eviction by new
	// ones. When many clients connect at once, those at the front are then served
	// instead of being evicted for those behind them.
	evictionGrace = 500 * time.Millisecond
	// minWaiting connections may wait however few slots are free.
	minWaiting = 128
)

// pendingHTTP tracks the HTTP connections on which the server waits for headers,
// a body or the next request. Above its limits it closes those that have waited
// longest. This defeats slowloris attacks, since an honest request takes only a
// moment. A connection is not pending while its request is being served.
type pendingHTTP struct {
	// Immutable.
	maxConns, maxPerAddress, maxBytes int
	freeSlots                         func() int // nil if there is no connection limit
	evicted                           prometheus.Counter
	now                               func() time.Time

	mu     sync.Mutex
	all    map[net.Conn]*httpConn
	queue  list.List // of *httpConn, longest waiting first
	byAddr map[netip.Addr]*list.List
	bytes  int // of request bodies
}

// httpConn is one connection, from accept until it closes or is upgraded.
type httpConn struct {
	conn net.Conn
	addr netip.Addr // invalid for a proxy or a Unix socket

	// Owned by the connection's goroutine; see Gate.refund.
	refunded     float64
	tokenChecked bool

	// Guarded by pendingHTTP.mu.
	inQueue, inAddr *list.Element // nil while a request is being served
	since           time.Time     // when it joined the queue
	bytes           int
}

type httpConnKey struct{}

// connOf returns nil for a request that did not pass Guard.
func connOf(r *http.Request) *httpConn {
	c, _ := r.Context().Value(httpConnKey{}).(*httpConn)
	return c
}

func newPendingHTTP(maxConns, maxPerAddress, maxBytes int, evicted prometheus.Counter) *pendingHTTP {
	return &pendingHTTP{
		maxConns: maxConns, maxPerAddress: maxPerAddress, maxBytes: maxBytes, evicted: evicted,
		now: time.Now, all: map[net.Conn]*httpConn{}, byAddr: map[netip.Addr]*list.List{},
	}
}

// Guard puts trusted proxies, the tarpit and the limits on pending connections in front of a
// server, and replaces its ConnState and ConnContext. bodyMax returns the largest
// body that a request's handler accepts.
func (g *Gate) Guard(s *http.Server, bodyMax func(*http.Request) int) {
	s.ConnState = g.pending.connState
	s.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		return context.WithValue(ctx, httpConnKey{}, g.pending.add(conn, g.cfg.TrustedProxies)) // net/http calls this before ConnState
	}
	s.Handler = g.forwarded(g.tarpit(g.readBodies(s.Handler, bodyMax)))
}

// SetUserTimeout makes the kernel close a request's connection once sent data
// has been unacknowledged for d, which detects a peer that has vanished. Zero
// restores the default. The request must have passed Guard.
func (g *Gate) SetUserTimeout(r *http.Request, d time.Duration) {
	if c := connOf(r); c != nil {
		if err := setUserTimeout(belowTLS(c.conn), d); err != nil && !errors.Is(err, net.ErrClosed) {
			g.cfg.Log.Debug("cannot set the TCP user timeout", "err", err)
		}
	}
}

func belowTLS(conn net.Conn) net.Conn {
	if t, ok := conn.(*tls.Conn); ok {
		conn = t.NetConn()
	}
	if s, ok := conn.(*poll.TLSSocket); ok {
		return s.Conn
	}
	return conn
}

func (p *pendingHTTP) add(conn net.Conn, trusted []netip.Prefix) *httpConn {
	c := &httpConn{conn: conn}
	// A proxy has many clients, and asking for the client's address would block on the header.
	if _, proxy := belowTLS(conn).(*proxied); !proxy {
		if addr := parseAddr(conn.RemoteAddr().String()).Addr(); !isProxy(addr, trusted) {
			c.addr = clientKey(addr)
		}
	}
	p.mu.Lock()
	p.all[conn] = c
	p.mu.Unlock()
	p.wait(conn, 0)
	return c
}

func (p *pendingHTTP) connState(conn net.Conn, state http.ConnState) {
	switch state {
	case http.StateIdle:
		p.wait(conn, 0)
	case http.StateHijacked, http.StateClosed:
		p.mu.Lock()
		defer p.mu.Unlock()
		if c := p.all[conn]; c != nil {
			p.removeLocked(c)
		}
	}
}

// wait queues the connection unless it is queued already, charges it for more
// bytes of body, and closes the connections that this pushes out.
func (p *pendingHTTP) wait(conn net.Conn, bytes int) {
	for _, victim := range p.enqueue(conn, bytes) {
		p.evicted.Inc()
		_ = belowTLS(victim).Close() // closing the TLS layer could block on a write
	}
}

func (p *pendingHTTP) enqueue(conn net.Conn, bytes int) (victims []net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.all[conn]
	if c == nil {
		return nil
	}
	evict := func(c *httpConn) {
		p.removeLocked(c)
		victims = append(victims, c.conn)
	}
	c.bytes += bytes
	p.bytes += bytes
	if c.inQueue == nil {
		c.inQueue, c.since = p.queue.PushBack(c), p.now()
		if c.addr.IsValid() {
			same := p.byAddr[c.addr]
			if same == nil {
				same = list.New()
				p.byAddr[c.addr] = same
			}
			if c.inAddr = same.PushBack(c); same.Len() > p.maxPerAddress {
				evict(front[httpConn](same))
			}
		}
	}
	for p.queue.Len() > p.limitLocked() {
		evict(front[httpConn](&p.queue))
	}
	for e := p.queue.Front(); e != nil && p.bytes > p.maxBytes; {
		oldest := e.Value.(*httpConn)
		if e = e.Next(); oldest.bytes > 0 {
			evict(oldest)
		}
	}
	return victims
}

// full reports whether a new connection would evict one that is within evictionGrace.
func (p *pendingHTTP) full() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queue.Len() >= p.limitLocked() && p.now().Sub(front[httpConn](&p.queue).since) < evictionGrace
}

// limitLocked is how many connections may be pending.
func (p *pendingHTTP) limitLocked() int { return p.share(p.maxConns, len(p.all)-p.queue.Len()) }

// acceptQueueLimit is how many connections may wait in the accept queue.
func (p *pendingHTTP) acceptQueueLimit() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.share(limits.AcceptQueue, len(p.all))
}

// share lowers a limit to the free slots that HTTP connections do not use, so
// that descriptors remain for the log and the store.
func (p *pendingHTTP) share(limit, used int) int {
	if p.freeSlots == nil {
		return limit
	}
	return min(limit, max(p.freeSlots()-used, minWaiting))
}

// serve takes the connection out of the queue. It returns false if it was evicted.
func (p *pendingHTTP) serve(c *httpConn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dequeueLocked(c)
	return p.all[c.conn] == c
}

func (p *pendingHTTP) releaseBody(c *httpConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bytes, c.bytes = p.bytes-c.bytes, 0
}

func (p *pendingHTTP) removeLocked(c *httpConn) {
	p.dequeueLocked(c)
	p.bytes, c.bytes = p.bytes-c.bytes, 0
	delete(p.all, c.conn)
}

func (p *pendingHTTP) dequeueLocked(c *httpConn) {
	if c.inQueue != nil {
		p.queue.Remove(c.inQueue)
	}
	if c.inAddr != nil {
		same := p.byAddr[c.addr]
		if same.Remove(c.inAddr); same.Len() == 0 {
			delete(p.byAddr, c.addr)
		}
	}
	c.inQueue, c.inAddr = nil, nil
}
