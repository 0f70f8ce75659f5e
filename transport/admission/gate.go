package admission

import (
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/transport/ws"
)

// Config configures a Gate. It has no defaults: conns.Config supplies and
// validates the values.
type Config struct {
	MaxConns        int // connections of every kind; 0 means no limit
	Unauthenticated int // connections of one address that have not authenticated
	Handshakes      int // concurrent WebSocket handshakes of one address
	FailedAttempts  int // failure score at which an address is throttled
	AcceptRate      int // new connections a second while the node is under load

	// Proxies are the networks whose connections must begin with a PROXY protocol header.
	Proxies []netip.Prefix
	// IsHandshake reports whether a request will reach Admit. The tarpit skips those.
	IsHandshake func(*http.Request) bool

	Clock        func() time.Time
	Log          *slog.Logger
	Drops        *prometheus.CounterVec // by reason
	AcceptErrors prometheus.Counter
}

// Reasons in Config.Drops. The values are released metric labels.
const (
	dropAcceptQueue = "porch"             // a queued connection timed out or was evicted
	dropPendingHTTP = "lobby"             // a pending HTTP connection was evicted
	dropFull        = "connections_full"  // the node is at Config.MaxConns
	dropDraining    = "draining"          // StopAccepting was called
	dropAddress     = "address_limit"     // a handshake above its address's limits
	dropThrottled   = "address_fruitless" // a handshake from a throttled address
	dropTarpitFull  = "address_vain"      // a request from a throttled address while the tarpit is full
)

// Errors of AcquireSlot. Clients see their text.
var (
	ErrDraining = errors.New("the node is shutting down")
	ErrFull     = errors.New("the node has reached its connection limit")
)

// Gate holds the admission state of one node.
type Gate struct {
	// Immutable.
	cfg     Config
	rate    *acceptLimiter
	pending *pendingHTTP
	clients *clientTable

	slots     atomic.Int64
	tarpitted atomic.Int64
	draining  atomic.Bool // set with mu held

	mu        sync.Mutex
	listeners []*listener
}

// New returns a Gate.
func New(cfg Config) *Gate {
	g := &Gate{
		cfg:     cfg,
		rate:    newAcceptLimiter(cfg.AcceptRate, cfg.Clock),
		pending: newPendingHTTP(limits.PendingHTTP, limits.PendingHTTPPerAddress, limits.Bodies, cfg.Drops.WithLabelValues(dropPendingHTTP)),
		clients: newClientTable(cfg),
	}
	if cfg.MaxConns > 0 {
		g.pending.freeSlots = func() int { return cfg.MaxConns - g.Slots() }
	}
	return g
}

// AcquireSlot counts one more connection toward Config.MaxConns, or returns
// ErrDraining or ErrFull.
func (g *Gate) AcquireSlot() error {
	if g.Draining() {
		g.cfg.Drops.WithLabelValues(dropDraining).Inc()
		return ErrDraining
	}
	if n := g.slots.Add(1); g.cfg.MaxConns > 0 && n > int64(g.cfg.MaxConns) {
		g.ReleaseSlot()
		g.cfg.Drops.WithLabelValues(dropFull).Inc()
		return ErrFull
	}
	return nil
}

// ForceSlot counts a connection that has no descriptor, whatever the limit.
func (g *Gate) ForceSlot() { g.slots.Add(1) }

// ReleaseSlot returns a slot.
func (g *Gate) ReleaseSlot() { g.slots.Add(-1) }

// Slots is the number of slots in use.
func (g *Gate) Slots() int { return int(g.slots.Load()) }

// Draining reports whether StopAccepting was called.
func (g *Gate) Draining() bool { return g.draining.Load() }

// Ticket ties a connection to the counts of its address until it authenticates
// or closes. The zero Ticket counts nothing.
type Ticket uint32

// Admit acquires a slot for a WebSocket handshake and counts it for its address.
// If it returns false it has written the refusal. Otherwise the caller must call
// either Abort, or Opened and later Settle and ReleaseSlot.
func (g *Gate) Admit(w http.ResponseWriter, r *http.Request) (Ticket, bool) {
	if err := g.AcquireSlot(); err != nil {
		ws.Refuse(w, 0, fault.Unavailable, err.Error())
		return 0, false
	}
	t, v := g.clients.begin(RemoteAddr(r).Addr())
	if v == admitted {
		return t, true
	}
	g.ReleaseSlot()
	if v == throttled {
		g.delay(r.Context())
		g.refuse(w, dropThrottled, "too many failed connections from this address; retry later")
	} else {
		g.refuse(w, dropAddress, "too many connections from this address have not sent hello yet")
	}
	return 0, false
}

// Abort ends a handshake that opened no connection, and releases its slot.
// failures is added to the address's score: 0 if the node was at fault.
func (g *Gate) Abort(t Ticket, failures float64) {
	g.clients.update(t, -1, 0, failures)
	g.ReleaseSlot()
}

// Opened turns a handshake into an unauthenticated connection.
func (g *Gate) Opened(t Ticket) { g.clients.update(t, -1, +1, 0) }

// Settle ends the ticket of an open connection. failures is added to the
// address's score: 0 if the connection has authenticated.
func (g *Gate) Settle(t Ticket, failures float64) { g.clients.update(t, 0, -1, failures) }

func (g *Gate) refuse(w http.ResponseWriter, reason, detail string) {
	g.cfg.Drops.WithLabelValues(reason).Inc()
	ws.Refuse(w, 0, fault.RateLimited, detail)
}

// RemoteAddr is the address of a request's client. It is zero on a Unix socket.
func RemoteAddr(r *http.Request) netip.AddrPort { return parseAddr(r.RemoteAddr) }

func parseAddr(s string) netip.AddrPort {
	a, err := netip.ParseAddrPort(s)
	if err != nil {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}
