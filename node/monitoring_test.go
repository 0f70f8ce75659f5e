package node

import (
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/nettest"
)

// Other machines reach the metrics address, so it must offer no control over the node.
func TestMetricsAddressServesOnlyMetricsAndProbes(t *testing.T) {
	taken, err := net.Listen("tcp", nettest.FreeAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	address := taken.Addr().String()
	cfg := DefaultConfig()
	cfg.Data, cfg.Listen, cfg.Admin, cfg.Shards, cfg.MetricsListen = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0", 1, address
	if _, err := Start(cfg); err == nil || !strings.Contains(err.Error(), "metrics-listen") {
		t.Fatalf("with the port in use: %v", err)
	}
	taken.Close()

	n := startReady(t, func(c *Config) { c.MetricsListen = address })
	defer (&testCluster{t: t}).end(n)
	for path, want := range map[string]int{
		"/metrics": 200, "/healthz": 200, "/readyz": 200, "/servingz": 200,
		"/": 404, "/v1/status": 404, "/v1/users": 404, "/debug/pprof/": 404,
	} {
		resp, err := http.Get("http://" + address + path)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: %d, want %d", path, resp.StatusCode, want)
		}
	}
}
