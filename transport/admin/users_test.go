package admin

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/transport/directory"
)

type readyTokens struct{}

func (readyTokens) Ready() error { return nil }
func (readyTokens) Issue(string, uint32, uint64) (string, time.Time, error) {
	return "", time.Time{}, nil
}

// A malformed call names its fault. It reaches no actor, and is never redirected to another route.
func TestMalformedUserCalls(t *testing.T) {
	a := New(Config{Metrics: prometheus.NewRegistry()})
	a.HandleUsers(Accounts{Tokens: readyTokens{}})
	for _, c := range []struct {
		call, body string
		status     int
		cause      string
	}{
		{"DELETE /v1/users/bob/devices/..", "", 404, "dot segment"},
		{"DELETE /v1/users//ban", "", 404, "empty"},
		{"DELETE /v1/users/g_x", "", 400, "id:"},
		{"DELETE /v1/users/bob/devices/0", "", 400, "device:"},
		{"GET /v1/users?after=%zz", "", 400, "query:"},
		{"GET /v1/users?limit=1001", "", 400, "1 to 1000"},
		{"GET /v1/users?page=2", "", 400, "unknown parameter"},
		{"PUT /v1/users/bob/ban", `{"until":"2999-01-01T00:00:00"}`, 400, "until: must be a time with a zone"},
		{"PUT /v1/users/bob/ban", `{"until":"2001-01-01T00:00:00Z"}`, 400, "until: must be in the future"},
		{"PUT /v1/users/bob/ban", `{"for":"1d"}`, 400, "for: unknown field"},
		{"PUT /v1/users/bob/password", `{"new":"short"}`, 400, "new:"},
		{"PUT /v1/users/bob/password", `{"password":"long enough"}`, 400, "unknown field"},
		{"PUT /v1/users/bob/password", strings.Repeat(" ", smallBody+1), 413, "body:"},
	} {
		method, target, _ := strings.Cut(c.call, " ")
		w := httptest.NewRecorder()
		a.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), method, target, strings.NewReader(c.body)))
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.cause) {
			t.Errorf("%s: %d %s, want %d and %q", c.call, w.Code, w.Body, c.status, c.cause)
		}
	}
}

// A node without a cluster says so at once, instead of waiting for an actor that it cannot reach.
func TestUserCallsBeforeJoining(t *testing.T) {
	a := New(Config{Metrics: prometheus.NewRegistry()})
	a.HandleUsers(Accounts{Directory: directory.New(directory.Config{Shards: func() uint32 { return 0 }})})
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/v1/users/bob", nil))
	if w.Code != 503 || !strings.Contains(w.Body.String(), "waiting to join") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
