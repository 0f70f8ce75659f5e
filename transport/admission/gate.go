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

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/cost"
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
	// TrustedProxies are the networks whose X-Forwarded-For and X-Forwarded-Proto are believed.
	TrustedProxies []netip.Prefix
	// Device returns a name for the holder of a valid token, and "" for any other. It may be nil.
	Device func(token string) string
	// Evict closes a connection soon, unless it has authenticated by then.
	Evict func(conn uint64)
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
	dropAbandoned   = "abandoned"         // the client of a queued connection left
	dropPendingHTTP = "lobby"             // a pending HTTP connection was evicted
	dropFull        = "connections_full"  // the node is at Config.MaxConns
	dropNoCapacity  = "cpu_full"          // a loop cannot keep more clients
	dropDraining    = "draining"          // StopAccepting was called
	dropAddress     = "address_limit"     // a handshake or an evicted connection above its address's limits
	dropThrottled   = "address_fruitless" // such a handshake from a throttled address
	dropTarpitFull  = "address_vain"      // a request from a throttled address while the tarpit is full
)

// Errors of AcquireSlot. Clients see their text.
var (
	ErrDraining = errors.New("the node is shutting down")
	ErrFull     = errors.New("the node has reached its connection limit")
)

// noCapacity is the refusal of a node whose Verdict is Full. Clients see it.
const noCapacity = "the node has as many clients as its CPU can serve; try another node, or later"

// Gate holds the admission state of one node.
type Gate struct {
	// Immutable.
	cfg      Config
	rate     *acceptLimiter
	pending  *pendingHTTP
	clients  *clientTable
	outcomes *outcomes

	isAPIKey func(token string) bool // set by ExemptBackends, or nil

	slots     atomic.Int64
	tarpitted atomic.Int64
	congested loopFlags
	noRefunds loopFlags
	draining  atomic.Bool // set with mu held

	verdictMu sync.Mutex
	verdicts  [limits.Loops]Verdict

	discardMu sync.Mutex
	discarded cost.Budget

	mu        sync.Mutex
	listeners []*listener
}

// New returns a Gate.
func New(cfg Config) *Gate {
	g := &Gate{
		cfg:      cfg,
		rate:     newAcceptLimiter(cfg.AcceptRate, cfg.Clock),
		pending:  newPendingHTTP(limits.PendingHTTP, limits.PendingHTTPPerAddress, limits.Bodies, cfg.Drops.WithLabelValues(dropPendingHTTP)),
		clients:  newClientTable(cfg),
		outcomes: &outcomes{now: cfg.Clock},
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

// ReleaseSlot returns a slot.
func (g *Gate) ReleaseSlot() { g.slots.Add(-1) }

// Slots is the number of slots in use.
func (g *Gate) Slots() int { return int(g.slots.Load()) }

// Draining reports whether StopAccepting was called.
func (g *Gate) Draining() bool { return g.draining.Load() }

// Ticket ties a connection to the counts of its client until it authenticates
// or is released. The zero Ticket counts nothing.
type Ticket uint32

// Admit counts a WebSocket handshake for its client and acquires a slot. If it
// returns false it has written the refusal. Otherwise the caller must call either
// Abort, or Opened and later Authenticated or Settle, and ReleaseSlot.
func (g *Gate) Admit(w http.ResponseWriter, r *http.Request) (Ticket, bool) {
	t, ok := g.begin(r)
	if !ok {
		reason := dropAddress
		if g.Throttled(RemoteAddr(r).Addr()) {
			reason = dropThrottled
		}
		g.refuse(w, reason, "too many connections from this address have not sent hello yet")
		return 0, false
	}
	// Not in AcquireSlot, because the clients inside need slots for their files.
	if g.Verdict().Full {
		g.clients.update(t, -1, 0)
		g.cfg.Drops.WithLabelValues(dropNoCapacity).Inc()
		g.outcomes.turnedAway()
		ws.Refuse(w, 0, fault.Unavailable, noCapacity)
		return 0, false
	}
	if err := g.AcquireSlot(); err != nil {
		g.clients.update(t, -1, 0)
		if errors.Is(err, ErrFull) {
			g.outcomes.turnedAway()
		}
		ws.Refuse(w, 0, fault.Unavailable, err.Error())
		return 0, false
	}
	return t, true
}

// begin counts a handshake. The failures of an address only delay it, because a browser
// cannot show its token before hello. A valid token in the request avoids the delay too.
func (g *Gate) begin(r *http.Request) (t Ticket, ok bool) {
	try := func(id clientID) bool {
		var evict uint64
		if t, evict, ok = g.clients.begin(id); evict != 0 {
			g.cfg.Drops.WithLabelValues(dropAddress).Inc()
			g.cfg.Evict(evict)
		}
		return ok
	}
	addr := byAddress(RemoteAddr(r).Addr())
	if !g.clients.isThrottled(addr) && try(addr) {
		return t, true
	}
	if device, valid := g.deviceOf(r); valid && !g.clients.isThrottled(device) && try(device) {
		return t, true
	}
	// Handshakes that were delayed together may be too many at once, hence the second try.
	for range 2 {
		if waited := g.delay(r.Context()); try(addr) || !waited {
			break
		}
	}
	return t, ok
}

// Throttled reports whether an address has failed so often that its clients are delayed.
func (g *Gate) Throttled(addr netip.Addr) bool { return g.clients.isThrottled(byAddress(addr)) }

// deviceOf returns the device whose valid token a request has in its header.
func (g *Gate) deviceOf(r *http.Request) (clientID, bool) {
	token := ws.Bearer(r.Header)
	if token == "" || g.cfg.Device == nil {
		return clientID{}, false
	}
	id := clientID{device: g.cfg.Device(token)}
	return id, id.device != ""
}

// Abort ends a handshake that opened no connection, and releases its slot.
// failures is added to the client's score: 0 if the node was at fault.
func (g *Gate) Abort(t Ticket, failures float64) {
	g.clients.update(t, -1, failures)
	g.ReleaseSlot()
}

// Opened turns a handshake into an unauthenticated connection. Config.Evict may
// later be called with conn, which must not be 0.
func (g *Gate) Opened(t Ticket, conn uint64) { g.clients.opened(t, conn) }

// Fail adds to the client's score when a connection closes without authenticating.
func (g *Gate) Fail(t Ticket, failures float64) { g.clients.update(t, 0, failures) }

// Authenticated ends the ticket of a connection that has shown a valid token.
func (g *Gate) Authenticated(t Ticket, conn uint64) {
	if t != 0 {
		g.outcomes.authenticated(g.clients.addrOf(t))
		g.Settle(t, conn)
	}
}

// Settle ends the ticket of a connection that is gone.
func (g *Gate) Settle(t Ticket, conn uint64) { g.clients.settle(t, conn) }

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
