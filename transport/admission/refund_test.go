package admission

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// visit is what a connection does 100 ms after it is accepted.
type visit func(g *Gate, serve http.Handler)

// requests makes the same request twice on one connection.
func requests(path, token string) visit {
	template := httptest.NewRequest(http.MethodGet, path, nil)
	if token != "" {
		template.Header.Set("Authorization", "Bearer "+token)
	}
	return func(_ *Gate, serve http.Handler) {
		r := template.WithContext(context.WithValue(context.Background(), httpConnKey{}, &httpConn{}))
		for range 2 {
			serve.ServeHTTP(httptest.NewRecorder(), r)
		}
	}
}

// acceptedInLastSecond offers a loaded node that many connections a second, which make the visits in turn.
func acceptedInLastSecond(offered int, withhold bool, visits ...visit) (accepted int) {
	const step, latency, steps = 10 * time.Millisecond, 10, 300
	g, c := newGate(1<<30, limits.AcceptRate)
	g.cfg.Device = func(token string) string { return map[string]string{"valid": "alice/1"}[token] }
	g.ExemptBackends(func(token string) bool { return token == "key" })
	g.rate.loaded.Store(true)
	g.WithholdRefunds(3, withhold)
	g.WithholdRefunds(0, false)
	serve := g.tarpit(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "refused") {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}))

	var due [steps + latency]int
	for i, made := 0, 0; i < steps; i++ {
		for range due[i] {
			visits[made%len(visits)](g, serve)
			made++
		}
		for due[i+latency] < offered/100 && g.allow(normalLane) {
			due[i+latency]++
		}
		if i >= steps-100 {
			accepted += due[i+latency]
		}
		c.advance(step)
	}
	return accepted
}

// Clients get in as fast as they come while the node has spare capacity. A flood does not.
func TestRefundsRaiseTheRateOnlyForClients(t *testing.T) {
	const offered, plain = 2000, limits.AcceptRate
	hello, call := func(g *Gate, _ http.Handler) { g.Returned() }, requests("/", "valid")
	browser := []visit{hello, call, call, call, call, call, call}
	for _, c := range []struct {
		name     string
		visits   []visit
		withhold bool
		want     int
	}{
		{"browsers", browser, false, offered},
		{"browsers at a busy node", browser, true, plain * 7 / 3},
		{"calls with a token", []visit{call}, false, offered},
		{"a backend", []visit{requests("/refused", "key")}, false, offered},
		{"calls without a token", []visit{requests("/", "")}, false, 2 * plain},
		{"calls with a forged token", []visit{requests("/", "forged")}, false, 2 * plain},
		{"refused calls", []visit{requests("/refused", "valid")}, false, plain},
		{"probes", []visit{requests("/healthz", "")}, false, plain},
	} {
		if got := acceptedInLastSecond(offered, c.withhold, c.visits...); got < c.want*9/10 || got > c.want*11/10 {
			t.Errorf("%s: %d connections a second, want about %d", c.name, got, c.want)
		}
	}
}
