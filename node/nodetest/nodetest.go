// Package nodetest runs a node in a test's own process, with cheap password hashes.
package nodetest

import (
	"sync"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/cheaphash"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/node"
)

// Node is a running node. It stops when its test ends.
type Node struct {
	*node.Node
	URL  string // for clients, without TLS
	Stop func() // drains the node before the test ends
}

// Config returns the settings of a small node with free ports, open registration and a new data directory.
// It has one loop, so that its directory has the same format on any machine.
func Config(t testing.TB) node.Config {
	cfg := node.DefaultConfig()
	cfg.Data, cfg.Listen, cfg.Admin = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
	cfg.Loops, cfg.Shards, cfg.DiskReserve = 1, 2, 1<<20
	cfg.Registration = "open"
	return cfg
}

// Start applies the changes to cfg, starts a node, and waits until it is ready.
func Start(t testing.TB, cfg node.Config, changes ...func(*node.Config)) *Node {
	t.Helper()
	n := Launch(t, cfg, changes...)
	waittest.For(t, "the node is ready", n.Ready)
	return n
}

// Launch is Start without the wait, for a node that needs others to become ready.
func Launch(t testing.TB, cfg node.Config, changes ...func(*node.Config)) *Node {
	t.Helper()
	cheaphash.Enable()
	for _, change := range changes {
		change(&cfg)
	}
	n, err := node.Start(cfg)
	if err != nil {
		t.Fatal(err)
	}

	stop := sync.OnceFunc(func() {
		if err := n.Drain(); err != nil {
			t.Errorf("drain the node: %v", err)
		}
	})
	t.Cleanup(stop)
	return &Node{Node: n, URL: "http://" + n.Addr(), Stop: stop}
}
