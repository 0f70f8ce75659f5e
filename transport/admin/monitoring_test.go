package admin

import (
	"errors"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// A load balancer must keep a node that serves, although a shard has no leader.
func TestProbesAreIndependent(t *testing.T) {
	h := Monitoring(Config{
		Metrics: prometheus.NewRegistry(), Warning: func() string { return "" },
		Ready: func() error { return errors.New("no leader") }, Serving: func() error { return nil },
	})
	for path, want := range map[string]int{"/readyz": 503, "/servingz": 200} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		if w.Code != want {
			t.Errorf("%s: %d %s, want %d", path, w.Code, w.Body, want)
		}
	}
}
