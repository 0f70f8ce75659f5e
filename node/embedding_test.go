package node

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// A program may drain its node from a signal handler, and again in a deferred call.
func TestDrainMayBeRepeated(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	n := start(t, func(c *Config) { c.Data = data })

	var callers sync.WaitGroup
	for range 2 {
		callers.Go(func() {
			if err := n.Drain(); err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
	if err := n.Drain(); err != nil {
		t.Error(err)
	}

	if err := start(t, func(c *Config) { c.Data = data }).Drain(); err != nil {
		t.Errorf("the next node on the directory: %v", err)
	}
}

// Config.PublicURL takes what the setting public-url takes. Without the path, a drain would send clients to a 404.
func TestPublicURLGetsItsPath(t *testing.T) {
	t.Parallel()
	n := start(t, func(c *Config) { c.PublicURL = "https://chat.example.org" })
	w := &testCluster{t: t}
	defer w.end(n)
	const want = "wss://chat.example.org/v1/ws"

	if got := n.servers.clientURL(""); got != want {
		t.Errorf("other nodes are told %s", got)
	}
	if err := n.WaitReady(patientContext(t)); err != nil {
		t.Fatal(err)
	}
	response, err := http.Get("http://" + n.Addr() + "/v1/nodes")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); !strings.Contains(string(body), want) {
		t.Errorf("clients are told %s", body)
	}
}

// A nil logger means silence, as it does in the SDK.
func TestStartWithoutALogger(t *testing.T) {
	t.Parallel()
	if err := start(t, func(c *Config) { c.Log = nil }).Drain(); err != nil {
		t.Error(err)
	}
}

// A Config that is written as a literal has dozens of faults, which have one cause.
func TestStartAsksForTheDefaults(t *testing.T) {
	literal := Config{Data: t.TempDir(), Listen: "127.0.0.1:0", Admin: "127.0.0.1:0"}
	if _, err := Start(literal); err == nil || !strings.Contains(err.Error(), "lacks the defaults") {
		t.Errorf("a literal: %v", err)
	}
	faulty := DefaultConfig()
	faulty.Shards = 0
	if _, err := Start(faulty); err == nil || strings.Contains(err.Error(), "lacks the defaults") {
		t.Errorf("the defaults with a fault: %v", err)
	}
}
