package admission

import (
	"context"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
)

// A refused request adds much less to the failure score than a failed connection,
// because the address may be a proxy's, or a developer's who is trying the API.
const (
	requestFailure  = 1. / 16
	bytesPerFailure = 16 << 10 // a refused body of this size counts as one failed connection
)

// tarpit scores refused requests by address, and delays every request from a
// throttled address. Refusing costs CPU too, so a client that ignores refusals
// would otherwise slow established sessions. A delayed request is still served,
// since honest clients may share the address.
func (g *Gate) tarpit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.cfg.IsHandshake(r) {
			next.ServeHTTP(w, r)
			return
		}
		addr := RemoteAddr(r).Addr()
		if g.clients.isThrottled(addr) && !g.delay(r.Context()) {
			w.Header().Set("Connection", "close")
			g.refuse(w, dropTarpitFull, "too many failed requests from this address; retry later")
			return
		}
		rec := &statusRecorder{ResponseWriter: w}
		next.ServeHTTP(rec, r)
		if rec.status >= http.StatusBadRequest {
			g.clients.penalize(addr, requestFailure+float64(max(0, r.ContentLength))/bytesPerFailure)
		}
	})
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
