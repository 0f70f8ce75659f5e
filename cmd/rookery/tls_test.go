package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/testing/nettest"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/node/nodetest"
	"github.com/rookery-im/rookery/persistence/datadir"
)

func rookery(t *testing.T, args ...string) string {
	t.Helper()
	var out, faults bytes.Buffer
	if code := run(t.Context(), args, streams{out: &out, err: &faults}); code != 0 {
		t.Fatalf("rookery %s: %d %s", strings.Join(args, " "), code, faults.String())
	}
	return out.String()
}

// Three nodes with the files from `rookery tls` form one cluster, and `rookery ctl` works on each.
// A node does not start with another node's certificate, or without a join address if it must join.
func TestClusterUnderTLS(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	ca := filepath.Join(root, "ca")
	data := func(name string) string { return filepath.Join(root, name) }
	rookery(t, "tls", "init", "--data", data("1"), "--ca", ca)
	for _, name := range []string{"2", "3"} {
		rookery(t, "tls", "node", "--data", data(name), "--ca", ca)
	}
	place := func(folder string, join ...string) node.Config {
		tls := filepath.Join(data(folder), "tls")
		cfg := node.DefaultConfig()
		cfg.Data, cfg.Listen, cfg.Admin, cfg.Shards = data(folder), "127.0.0.1:0", "127.0.0.1:0", 2
		cfg.Place.Gossip, cfg.Place.Join = "127.0.0.1:0", join
		cfg.Place.Key, cfg.Place.CA = filepath.Join(tls, "cluster.key"), filepath.Join(tls, "ca.pem")
		cfg.Place.Cert, cfg.Place.CertKey = filepath.Join(tls, "node.pem"), filepath.Join(tls, "node-key.pem")
		return cfg
	}
	first := nodetest.Start(t, place("1"))
	seed := ""
	statusOf := func(n *nodetest.Node) (s status.Cluster) {
		t.Helper()
		if err := json.Unmarshal([]byte(rookery(t, "ctl", "--admin", n.AdminAddr(), "status", "--json")), &s); err != nil {
			t.Fatal(err)
		}
		return s
	}
	waittest.Until(t, "the node gossips", func() bool { s := statusOf(first); seed = s.Members[0].Gossip; return seed != "" })

	if _, err := node.Start(place("2")); !errors.Is(err, datadir.ErrOrigin) {
		t.Errorf("a node that should join created a cluster: %v", err)
	}
	wrong := place("2", seed)
	wrong.Place.Cert, wrong.Place.CertKey = place("3").Place.Cert, place("3").Place.CertKey
	var fault *node.Fault
	if _, err := node.Start(wrong); !errors.As(err, &fault) {
		t.Errorf("with another node's certificate: %v", err)
	}
	wiped := place("2", seed)
	wiped.Data = data("wiped")
	if _, err := node.Start(wiped); !errors.As(err, &fault) || !strings.Contains(err.Error(), "`rookery tls node --data "+wiped.Data+"`") {
		t.Errorf("in a folder that was emptied: %v", err)
	}
	if _, err := os.Lstat(wiped.Data); err == nil {
		t.Error("a node that was refused for its certificate has an identity")
	}

	found := place("2", seed) // the files in the data directory need no flags
	found.Place.Key, found.Place.CA, found.Place.Cert, found.Place.CertKey = "", "", "", ""
	nodetest.Start(t, found)
	third := nodetest.Start(t, place("3", seed))
	waittest.Until(t, "three nodes are ready", func() bool {
		text := rookery(t, "ctl", "--admin", third.AdminAddr(), "node", "list")
		return strings.Count(text, " ready ") == 3
	})
	if text := rookery(t, "ctl", "--admin", third.AdminAddr(), "status"); !strings.Contains(text, "Losing a node now would lose") {
		t.Errorf("status: %s", text)
	}
	if text := rookery(t, "ctl", "invite", "--admin", third.AdminAddr()); !strings.Contains(text, "valid until") {
		t.Errorf("invite: %s", text)
	}
}

// `rookery tls` never overwrites a CA and never moves a data directory to another cluster.
func TestTLSIsMadeOnce(t *testing.T) {
	root := t.TempDir()
	rookery(t, "tls", "init", "--data", filepath.Join(root, "1"), "--ca", filepath.Join(root, "ca"))
	rookery(t, "tls", "node", "--data", filepath.Join(root, "1"), "--ca", filepath.Join(root, "ca")) // its next certificate
	for name, args := range map[string][]string{
		"init again":           {"tls", "init", "--data", filepath.Join(root, "2"), "--ca", filepath.Join(root, "ca")},
		"node, no authority":   {"tls", "node", "--data", filepath.Join(root, "2"), "--ca", filepath.Join(root, "none")},
		"nothing":              {"tls"},
		"no folder":            {"tls", "init"},
		"another":              {"tls", "more", "--data", "x"},
		"ctl, nobody there":    {"ctl", "--admin", nettest.SocketPath(t, "no.sock"), "status"},
		"ctl, another command": {"ctl", "statue"},
	} {
		var out, faults bytes.Buffer
		if code := run(t.Context(), args, streams{out: &out, err: &faults}); code == 0 || faults.Len() == 0 {
			t.Errorf("%s: %d %q", name, code, faults.String())
		}
	}
	rookery(t, "tls", "init", "--data", filepath.Join(root, "3"), "--ca", filepath.Join(root, "other"))
	var out, faults bytes.Buffer
	if code := run(t.Context(), []string{"tls", "node", "--data", filepath.Join(root, "1"), "--ca", filepath.Join(root, "other")}, streams{out: &out, err: &faults}); code == 0 {
		t.Error("a folder of one cluster was prepared for another")
	}
}
