package admission

import (
	"context"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/ws"
)

// A refused request adds much less to the failure score than a failed connection,
// because the address may be a proxy's, or a developer's who is trying the API.
const (
	requestFailure  = 1. / 16
	bytesPerFailure = 16 << 10 // a refused body of this size counts as one failed connection
)

// tarpit scores refused requests by address, and delays the requests of a throttled
// address. Refusing costs CPU too, so a client that ignores refusals would otherwise
// slow established sessions. Honest clients may share the address, so a delayed request
// is still served, and one with a valid token is judged by its own device's score.
// A backend is not scored: refusals such as 404 are part of its normal work.
func (g *Gate) tarpit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.cfg.IsHandshake(r) {
			next.ServeHTTP(w, r)
			return
		}
		if g.isAPIKey != nil && g.isAPIKey(ws.Bearer(r.Header)) {
			g.refund(r, fullRefund)
			next.ServeHTTP(w, r)
			return
		}

		id := byAddress(RemoteAddr(r).Addr())
		slow := g.clients.isThrottled(id) && !IsProbe(r)
		if slow {
			if device, ok := g.deviceOf(r); ok {
				id, slow = device, g.clients.isThrottled(device)
			}
		}
		if slow && !g.delay(r.Context()) {
			g.answerUnread(w, r, r.Body, func() {
				g.refuse(w, dropTarpitFull, "too many failed requests from this address; retry later")
			})
			return
		}
		rec := &statusRecorder{ResponseWriter: w}
		next.ServeHTTP(rec, r)
		if rec.status >= http.StatusBadRequest {
			g.clients.penalize(id, requestFailure+float64(min(max(0, r.ContentLength), limits.Body))/bytesPerFailure)
		} else {
			g.succeeded(r)
		}
	})
}

// ExemptBackends keeps requests with a valid API key out of the tarpit. It must be called before
// any request is served.
func (g *Gate) ExemptBackends(isAPIKey func(token string) bool) { g.isAPIKey = isAPIKey }

// IsProbe reports whether a request is a health check. A load balancer may share its address
// with its clients, and would take the node out of service.
func IsProbe(r *http.Request) bool {
	path := r.URL.EscapedPath()
	return (path == "/healthz" || path == "/readyz" || path == "/servingz") && (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.ContentLength == 0
}

// delay waits for limits.TarpitDelay. It returns false at once if the tarpit is full.
func (g *Gate) delay(ctx context.Context) bool {
	defer g.tarpitted.Add(-1)
	if g.tarpitted.Add(1) > limits.Tarpitted {
		return false
	}
	sleep(limits.TarpitDelay, ctx.Done())
	return true
}

// sleep waits for d, and returns false if done is closed first.
func sleep(d time.Duration, done <-chan struct{}) bool {
	select {
	case <-time.After(d):
		return true
	case <-done:
		return false
	}
}

type statusRecorder struct {
	http.ResponseWriter
	status int // 0 means an implicit 200
}

func (s *statusRecorder) WriteHeader(status int) {
	if s.status < http.StatusOK {
		s.status = status // a 1xx status is not final
	}
	s.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (s *statusRecorder) Unwrap() http.ResponseWriter { return s.ResponseWriter }
