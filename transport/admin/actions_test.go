package admin

import (
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// The log must tell afterwards what was changed, and be safe to pass on.
func TestActionsAreLoggedWithoutSecrets(t *testing.T) {
	a := New(Config{Metrics: prometheus.NewRegistry()})
	a.Handle("/v1/users/{id}", http.StatusCreated, func(*http.Request) (any, error) { return "SECRET", nil })
	a.Handle("/v1/slow", http.StatusOK, func(*http.Request) (any, error) { return nil, errors.New("SECRET") })
	a.mux.HandleFunc("/v1/stream", func(w http.ResponseWriter, _ *http.Request) {
		if err := http.NewResponseController(w).Flush(); err != nil {
			t.Error(err)
		}
		MarkFailed(w)
	})
	long := strings.Repeat("x", 40)
	for _, c := range []struct{ method, url, want string }{
		{"GET", "admin/v1/users/bob", ""},
		{"PUT", "admin/v1/users/bob?key=SECRET&force=true", "method=PUT path=/v1/users/bob force=true outcome=done status=201"},
		{"PUT", "admin/v1/users/" + long, long + " outcome=done"},
		{"PUT", "admin/v1/users/a%0Ab", `path="/v1/users/a\nb"`},
		{"PUT", "other.test/v1/users/bob", "outcome=refused status=403"},
		{"DELETE", "admin/v1/api-keys/key_SECRET" + long, "path=/v1/api-keys/key_... outcome=refused status=404"},
		{"POST", "admin/v1/slow", "outcome=unknown status=503"},
		{"POST", "admin/v1/stream", "outcome=failed status=200"},
	} {
		var log strings.Builder
		h := LogActions(Guard(a, &net.TCPAddr{IP: net.IPv6loopback}, nil), slog.New(slog.NewTextHandler(&log, nil)))
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(c.method, "http://"+c.url, strings.NewReader("SECRET")))
		if got := log.String(); !strings.Contains(got, c.want) || strings.Contains(got, "SECRET") || c.want == "" && got != "" {
			t.Errorf("%s %s logged %q, want %q", c.method, c.url, got, c.want)
		}
	}
}
