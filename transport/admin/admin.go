// Package admin is the HTTP API for operators: metrics, profiles, health checks
// and bulk user creation. It is served on its own address or on a Unix socket,
// behind [RequireToken] or [RefuseOtherUsers].
//
// A feature adds a route with [API.Handle].
package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Config configures an API. All fields but Healthy must be set.
type Config struct {
	Metrics prometheus.Gatherer
	// Healthy returns why the process should be killed, or nil.
	Healthy func() error
	// Ready returns why the node does not serve, or nil.
	Ready func() error
	// Serving returns why a load balancer should not send clients to the node, or nil.
	Serving func() error
	// Warning returns a problem that does not stop the node from serving, or "".
	Warning func() string
}

// API is the handler of the admin address.
type API struct{ mux *auditedMux }

// New returns an API with the metrics, debug and health routes.
func New(cfg Config) *API {
	mux := &auditedMux{routes: Monitoring(cfg)}
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", commandLine(os.Args))
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	mux.HandleFunc("POST /debug/gc", collectGarbage)
	return &API{mux}
}

func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// The mux would redirect DELETE /v1/users/bob/devices/.. to the route that deletes bob.
	if p := r.URL.EscapedPath(); strings.HasPrefix(p, "/v1/users/") && path.Clean(p) != p {
		writeError(w, WithStatus(http.StatusNotFound, errors.New(`the path has an empty or a dot segment; write the id ".." as "user:.."`)))
		return
	}
	a.mux.routes.ServeHTTP(w, r)
}

// Handler serves one route. Its result is sent as JSON.
type Handler func(*http.Request) (any, error)

// Handle adds a route that answers with the given status, and without a body if
// that is 204. An error is sent as {"error": text}, with status 503 unless it was
// made by WithStatus.
func (a *API) Handle(pattern string, status int, h Handler) {
	a.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		body, err := h(r)
		switch {
		case err != nil:
			writeError(w, err)
		case status == http.StatusNoContent:
			w.WriteHeader(status)
		default:
			writeJSON(w, status, body)
		}
	})
}

// WithStatus attaches an HTTP status to the error of a Handler.
func WithStatus(status int, err error) error { return statusError{err, status} }

type statusError struct {
	error
	status int
}

func statusOf(err error) int {
	e := statusError{status: http.StatusServiceUnavailable}
	errors.As(err, &e)
	return e.status
}

func writeError(w http.ResponseWriter, err error) {
	writeJSON(w, statusOf(err), map[string]string{"error": err.Error()})
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client may have disconnected
}

// collectGarbage runs one collection and returns the recent pauses. Writing a heap
// profile also collects, but takes ten times as long.
func collectGarbage(w http.ResponseWriter, _ *http.Request) {
	runtime.GC()
	var s debug.GCStats
	debug.ReadGCStats(&s) // ReadMemStats would stop the world again
	var ring [len(runtime.MemStats{}.PauseNs)]time.Duration
	for age, pause := range s.Pause {
		ring[(int(s.NumGC)-1-age)%len(ring)] = pause
	}
	writeJSON(w, http.StatusOK, map[string]any{"count": s.NumGC, "pausesNs": ring})
}

// CheckSocketPath refuses a path that is too long for a Unix socket. The system would only say
// "invalid argument".
func CheckSocketPath(path string) error {
	if limit := len(syscall.RawSockaddrUnix{}.Path) - 1; len(path) > limit {
		return fmt.Errorf("the socket path %s has %d bytes, but the system allows %d; use a shorter or a relative path", path, len(path), limit)
	}
	return nil
}

// Listen listens on a TCP address. If the address contains a slash, it listens on
// a Unix socket that only the owner may use.
func Listen(address string) (net.Listener, error) {
	if !strings.ContainsRune(address, '/') {
		return net.Listen("tcp", address)
	}
	if err := CheckSocketPath(address); err != nil {
		return nil, err
	}
	if info, err := os.Lstat(address); err == nil && info.Mode()&fs.ModeSocket != 0 {
		if c, err := net.Dial("unix", address); err == nil {
			return nil, errors.Join(fmt.Errorf("socket %s is in use", address), c.Close())
		}
		// A killed process left the file behind.
		if err := os.Remove(address); err != nil {
			return nil, err
		}
	}
	l, err := net.Listen("unix", address)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(address, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}
