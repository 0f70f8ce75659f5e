package node

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A node compares its clock with the time that the last run saved. The operator is
// warned and can accept the clock, which is saved too.
func TestClockOfTheLastRun(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	on := func(c *Config) { c.Data = data }
	drain := func(n *Node) {
		t.Helper()
		if err := n.Drain(); err != nil {
			t.Error(err)
		}
	}
	get := func(n *Node, path string) string {
		t.Helper()
		req, err := http.NewRequest(http.MethodGet, "http://"+n.AdminAddr()+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Close = true
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatal(resp.Status, err)
		}
		return string(body)
	}
	n := startReady(t, on)
	if ready := get(n, "/readyz"); strings.Contains(ready, "warning") {
		t.Errorf("the first start: %s", ready)
	}
	drain(n)
	file := filepath.Join(data, "clock")
	kept, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if at, err := time.Parse(time.RFC3339, strings.TrimSpace(string(kept))); err != nil || time.Since(at) > time.Minute {
		t.Errorf("kept %q, %v", kept, err)
	}
	tomorrow := time.Now().Add(24 * time.Hour).UTC().Format(time.RFC3339)
	if err := os.WriteFile(file, []byte(tomorrow+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n = startReady(t, on)
	if ready := get(n, "/readyz"); !strings.Contains(ready, tomorrow) {
		t.Errorf("behind the last run: %s", ready)
	}
	if metrics := get(n, "/metrics"); !strings.Contains(metrics, "\nrookery_clock_expiry_stopped 1\n") {
		t.Error("no metric reports it")
	}
	drain(n)
	if kept, err := os.ReadFile(file); err != nil || strings.TrimSpace(string(kept)) != tomorrow {
		t.Errorf("a restart explains it: kept %q, %v", kept, err)
	}
	n = startReady(t, on)
	if status, answer := post(t, "http://"+n.AdminAddr()+"/v1/clock:accept", "", ""); status != http.StatusNoContent {
		t.Errorf("accept: %d %s", status, answer)
	}
	if ready := get(n, "/readyz"); strings.Contains(ready, "warning") || !strings.Contains(get(n, "/metrics"), "\nrookery_clock_expiry_stopped 0\n") {
		t.Errorf("accepted: %s", ready)
	}
	drain(n)
	if kept, err := os.ReadFile(file); err != nil || strings.TrimSpace(string(kept)) == tomorrow {
		t.Errorf("accepted, and forgotten: %q, %v", kept, err)
	}
	if err := os.WriteFile(file, []byte("garbage"), 0o600); err != nil {
		t.Fatal(err)
	}
	n = startReady(t, on)
	drain(n)
	if kept, err := os.ReadFile(file); err != nil || !strings.HasPrefix(string(kept), "20") {
		t.Errorf("damaged, and left so: %q, %v", kept, err)
	}
}
