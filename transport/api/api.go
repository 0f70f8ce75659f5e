package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/invariant"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/auth"
)

// API serves the REST calls. No goroutine of it outlives its call.
type API struct {
	// immutable
	cfg       Config
	mux       *http.ServeMux
	addresses *auth.Limiter[netip.Prefix] // logins, registrations and password checks
	users     *auth.Limiter[string]       // the same, by user
	devices   *auth.Limiter[caller]       // authenticated requests
	keys      *auth.Limiter[string]       // requests of the server API, by key id
	typings   *auth.Limiter[caller]
	signals   *auth.Limiter[caller]
	slots     chan struct{}
	decoding  chan struct{} // slots for decoding long bodies
	polls     chan struct{} // slots for long polls, which hold none of slots
	tarpit    chan struct{} // slots for delayed rate-limit errors
	transfers *transfers
	serving   context.Context // ended by Drain
	drain     context.CancelFunc

	live            atomic.Pointer[Config] // cfg as Update has changed it
	preflightLogged atomic.Int64           // Unix seconds of the last warning about a preflight
}

// caller is the device that a token was issued to.
type caller struct {
	user   string
	device uint32
}

// New returns an API.
func New(cfg Config) (*API, error) {
	cfg.fill()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	a := &API{
		cfg: cfg, mux: http.NewServeMux(), slots: make(chan struct{}, cfg.Concurrent),
		decoding: make(chan struct{}, max(1, min(runtime.GOMAXPROCS(0), runtime.NumCPU())-1)), polls: make(chan struct{}, cfg.Waiting.polls()),
		tarpit: make(chan struct{}, maxTarpitted),
	}
	a.live.Store(&cfg)
	a.transfers = &transfers{slots: cfg.Media.Slots, metrics: cfg.Metrics.media, uploadsOf: map[string]int{}}
	a.serving, a.drain = context.WithCancel(context.Background())
	limiter := func(name string) auth.LimiterConfig {
		return auth.LimiterConfig{Name: name, PerSecond: cfg.AccountsPerSecond, Burst: cfg.AccountsBurst, Now: cfg.Now, Metrics: cfg.AuthMetrics}
	}
	requests := limiter("api_device")
	requests.PerSecond, requests.Burst = cfg.RequestsPerSecond, cfg.RequestsBurst
	typings, signals := limiter("api_typing"), limiter("api_signals")
	typings.PerSecond, typings.Burst, signals.PerSecond, signals.Burst = cfg.Typing.PerSecond, cfg.Typing.Burst, cfg.Signals.PerSecond, cfg.Signals.Burst
	keys := limiter("api_key")
	keys.PerSecond, keys.Burst = cfg.ServerRate.PerSecond, cfg.ServerRate.Burst
	var errs [6]error
	a.addresses, errs[0] = auth.NewLimiter[netip.Prefix](limiter("api_address"))
	a.users, errs[1] = auth.NewLimiter[string](limiter("api_user"))
	a.devices, errs[2] = auth.NewLimiter[caller](requests)
	a.typings, errs[3] = auth.NewLimiter[caller](typings)
	a.signals, errs[4] = auth.NewLimiter[caller](signals)
	a.keys, errs[5] = auth.NewLimiter[string](keys)
	if err := errors.Join(errs[:]...); err != nil {
		return nil, fmt.Errorf("api: %w", err)
	}
	for pattern, h := range a.routes() {
		a.mux.Handle(pattern, a.serve(pattern, h))
	}
	for pattern, h := range a.probes() {
		a.mux.Handle(pattern, a.serveProbe(pattern, h))
	}
	return a, nil
}

// routes maps ServeMux patterns to handlers.
type routes map[string]handler

// routes collects the routes of every feature. docs/openapi.yaml must describe each.
func (a *API) routes() routes {
	all := routes{}
	for _, feature := range []routes{
		a.accountRoutes(), a.deviceRoutes(), a.profileRoutes(), a.messageRoutes(), a.nodeRoutes(), a.blockRoutes(), a.groupRoutes(),
		a.frameRoutes(), a.mediaRoutes(), a.tusRoutes(), a.contactRoutes(), a.statusRoutes(), a.pushRoutes(), a.iceRoutes(),
		a.serverRoutes(), a.conversationRoutes(), a.keyRoutes(), a.vaultRoutes(),
	} {
		for pattern, h := range feature {
			invariant.Check(all[pattern] == nil, "api: two handlers for %s", pattern)
			all[pattern] = h
		}
	}
	return all
}

// Drain ends the waiting long polls, and advises their clients to ask another node. Later
// polls do not wait.
func (a *API) Drain() { a.drain() }

// ServeHTTP answers everything under /v1 but the WebSocket, and the probes.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) { a.route(w, r) }

// route runs the mux, but turns its 404 and 405 into problem documents.
func (a *API) route(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	r = overrideMethod(r)
	h, pattern := a.mux.Handler(r)
	if pattern != "" && !redirected(r) {
		a.mux.ServeHTTP(w, r)
		return
	}
	var own headerRecorder
	h.ServeHTTP(&own, r)
	f := fault.New(fault.NotFound, "", "no such path%s", pathHint(r.URL.Path))
	status := http.StatusNotFound
	if allow := own.Header().Get("Allow"); allow != "" {
		status = http.StatusMethodNotAllowed
		f.Message = fmt.Sprintf("method %s is not allowed here; use one of: %s", r.Method, allow)
		w.Header().Set("Allow", allow)
	}
	a.cfg.Metrics.requests.WithLabelValues("none", f.GetCode()).Inc()
	writeProblem(w, f, status)
}

// headerRecorder keeps the headers of the mux's own response.
type headerRecorder struct{ header http.Header }

func (v *headerRecorder) Header() http.Header {
	if v.header == nil {
		v.header = make(http.Header)
	}
	return v.header
}
func (v *headerRecorder) Write(b []byte) (int, error) { return len(b), nil }
func (v *headerRecorder) WriteHeader(int)             {}

// call is one request in progress.
type call struct {
	r           *http.Request
	w           http.ResponseWriter
	from        netip.Addr // not valid for a Unix socket
	caller      caller     // set by authenticate
	apiKey      string     // the id of a backend's key, set by authenticateServer
	callerField string     // the field in which a backend named the caller
	generation  uint32     // the caller's, set by linked
	until       time.Time  // when the caller's token expires
	mode        Mode       // set by register, so that all its steps follow one mode
	weight      int        // what authenticate charged to the device's rate limit
	ctx         context.Context
	cancel      context.CancelFunc
	decodeSlots chan struct{} // API.decoding
	releaseSlot func()        // frees its slot among the concurrent requests
	waited      bool          // a long poll or stream: left out of the latency metric
}

// reply is a handler's response. A status of 0 means that the handler has written it
// already.
type reply struct {
	status int
	body   []byte
}

type handler func(*call) (reply, *nodepb.Fault)

// serve wraps a handler with the concurrency limit and metrics.
func (a *API) serve(route string, h handler) http.Handler {
	seconds := a.cfg.Metrics.seconds.WithLabelValues(route)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		begin := time.Now()
		select {
		case a.slots <- struct{}{}:
		default:
			a.finish(w, route, reply{}, fault.New(fault.Unavailable, "", "too many requests at once"))
			return
		}
		a.cfg.Metrics.active.Inc()
		c := &call{r: r, w: w, from: address(r), decodeSlots: a.decoding, releaseSlot: sync.OnceFunc(func() {
			<-a.slots
			a.cfg.Metrics.active.Dec()
		})}
		defer c.releaseSlot()
		defer c.done()
		out, f := h(c)
		a.finish(w, route, out, f)
		if !c.waited {
			seconds.Observe(time.Since(begin).Seconds())
		}
	})
}

func (a *API) finish(w http.ResponseWriter, route string, out reply, f *nodepb.Fault) {
	if f != nil {
		a.cfg.Metrics.requests.WithLabelValues(route, f.GetCode()).Inc()
		writeProblem(w, f, fault.Code(f.GetCode()).Status())
		return
	}
	a.cfg.Metrics.requests.WithLabelValues(route, "ok").Inc()
	if out.status == 0 {
		return
	}
	if out.body != nil {
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(out.status)
	_, _ = w.Write(out.body) // a client that has gone needs no answer
}

// address returns the client's address. Package admission has applied trusted proxies' headers.
func address(r *http.Request) netip.Addr {
	ap, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return ap.Addr()
}
