package rest

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/moderation"
	"github.com/rookery-im/rookery/moderation/review"
	"github.com/rookery-im/rookery/moderation/rules"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/directory"
	"github.com/rookery-im/rookery/transport/internal/destructive"
)

// Env is what every call may use, whatever its route.
type Env struct {
	Backend    Backend
	Hook       review.Hook // nil without a before-send hook
	Rules      *rules.Checker
	Tracer     *observe.Tracer
	Level      func() feature.Level
	Directory  *directory.Directory
	ExactIDs   bool            // ids come from an identity provider, so another case is another person
	History    func() bool     // whether the cluster keeps history
	DeviceRate func() Rate     // the current rate of each device's requests
	Serving    context.Context // ends when the node drains
	Now        func() time.Time
	Log        *slog.Logger
}

// Config configures a server. Package api validates it and fills in the defaults.
type Config struct {
	Env        Env
	Tokens     *auth.Tokens
	APIKeys    APIKeys
	Audit      *moderation.Audit
	Devices    *auth.Limiter[Caller] // authenticated requests
	Keys       *auth.Limiter[string] // requests of the server API, by key id
	KeyRate    func() Rate           // the current rate of Keys
	BodyMax    func(*http.Request) int
	Inputs     map[string]destructive.Inputs // by route
	Concurrent int
	Metrics    *Metrics
}

// Server turns HTTP requests into calls, and bounds how many are in progress.
type Server struct {
	cfg      Config
	env      atomic.Pointer[Env] // cfg.Env as Update has changed it
	mux      http.ServeMux
	slots    chan struct{}
	decoding chan struct{} // slots for decoding long bodies
	tarpit   chan struct{} // slots for delayed rate-limit errors
}

// NewServer returns a server without routes.
func NewServer(cfg Config) *Server {
	s := &Server{
		cfg: cfg, slots: make(chan struct{}, cfg.Concurrent), tarpit: make(chan struct{}, MaxTarpitted),
		decoding: make(chan struct{}, max(1, min(runtime.GOMAXPROCS(0), runtime.NumCPU())-1)),
	}
	s.env.Store(&cfg.Env)
	return s
}

// Update changes the Env of later calls.
func (s *Server) Update(change func(*Env)) {
	env := s.cfg.Env
	change(&env)
	s.env.Store(&env)
}

// ServeHTTP runs the mux, but turns its 404 and 405 into problem documents.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	joinLists(r.Header)
	h, pattern := s.mux.Handler(r)
	if pattern != "" && !redirected(r) {
		s.mux.ServeHTTP(w, r)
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
	s.cfg.Metrics.Requests.WithLabelValues("none", f.GetCode()).Inc()
	WriteProblem(w, f, status)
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

func (v *headerRecorder) WriteHeader(int) {}

// redirected reports whether a ServeMux would redirect the path to one without double
// slashes and dot segments. Such a path is a 404. Escaped dots, as in a user named "..",
// are an ordinary name.
func redirected(r *http.Request) bool {
	segments := strings.Split(r.URL.EscapedPath(), "/")
	last := len(segments) - 1
	return slices.Contains(segments, ".") || slices.Contains(segments, "..") || last > 0 && slices.Contains(segments[1:last], "")
}

// pathHint names the usual slips in joining a base URL and a path.
func pathHint(path string) string {
	switch {
	case strings.Contains(path, "//"):
		return ": it has a double slash"
	case len(path) > 1 && strings.HasSuffix(path, "/"):
		return ": it ends with a slash"
	case strings.HasPrefix(path, "/v1/v1/"):
		return ": it has /v1 twice"
	}
	return ""
}

// Handle adds a route, with the concurrency limit and metrics.
func (s *Server) Handle(route string, h Handler) {
	seconds := s.cfg.Metrics.seconds.WithLabelValues(route)
	inputs := s.inputsOf(route)
	s.mux.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
		begin := time.Now()
		c := &Call{Env: s.env.Load(), server: s, inputs: inputs, R: r, W: w, From: address(r)}
		if f := c.takeSlot(); f != nil {
			s.finish(w, route, Reply{}, f)
			return
		}
		defer func() { c.releaseSlot() }() // Review takes another
		defer c.done()
		out, f := h(c)
		s.finish(w, route, out, f)
		if !c.waited {
			seconds.Observe(time.Since(begin).Seconds())
		}
	})
}

// takeSlot counts the call among the concurrent requests, until releaseSlot.
func (c *Call) takeSlot() *nodepb.Fault {
	s := c.server
	select {
	case s.slots <- struct{}{}:
	default:
		return fault.New(fault.Unavailable, "", "too many requests at once")
	}
	s.cfg.Metrics.active.Inc()
	c.releaseSlot = sync.OnceFunc(func() {
		<-s.slots
		s.cfg.Metrics.active.Dec()
	})
	return nil
}

// HandleProbe adds a route that bypasses the concurrency limit.
func (s *Server) HandleProbe(route string, h Handler) {
	s.mux.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
		out, f := h(&Call{Env: s.env.Load(), server: s, R: r, W: w})
		s.finish(w, route, out, f)
	})
}

func (s *Server) finish(w http.ResponseWriter, route string, out Reply, f *nodepb.Fault) {
	if f != nil {
		s.cfg.Metrics.Requests.WithLabelValues(route, f.GetCode()).Inc()
		WriteProblem(w, f, fault.Code(f.GetCode()).Status())
		return
	}
	s.cfg.Metrics.Requests.WithLabelValues(route, "ok").Inc()
	if out.Status == 0 {
		return
	}
	if out.Body != nil {
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(out.Status)
	_, _ = w.Write(out.Body) // a client that has gone needs no answer
}

// address returns the client's address. Package admission has applied trusted proxies' headers.
func address(r *http.Request) netip.Addr {
	ap, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return ap.Addr()
}
