package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/enroll"
)

// The token of another cluster must not replace a member's credentials. A gateway is the hard
// case, because its data directory has no store to show that it is in use.
func TestMemberRefusesAnotherClustersToken(t *testing.T) {
	t.Parallel()
	w := &testCluster{t: t}
	var tokens [2]string
	for i := range tokens {
		first := w.start(t.TempDir(), func(c *Config) { c.Place.Init, c.Place.Join = "127.0.0.1:0", nil })
		defer w.end(first)
		w.until(first, "it is not ready", ready(1))
		created, err := first.credentials.enroll.CreateToken(t.Context(), "", enroll.DefaultTTL)
		if err != nil {
			t.Fatal(err)
		}
		tokens[i] = created.Token
	}
	gateway := w.start(t.TempDir(), func(c *Config) {
		c.Place.JoinToken, c.Place.Roles = tokens[0], []string{control.RoleGateway}
		c.Place.Gossip = "127.0.0.1:0" // or it takes the first node's ports, which any connection may have here
	})
	w.until(gateway, "it has not joined", ready(2))
	w.end(gateway)

	cfg := gateway.cfg
	cfg.Place.JoinToken = tokens[1]
	if _, err := Start(cfg); err == nil || !strings.Contains(err.Error(), "leave the token out") {
		t.Fatalf("with another cluster's token: %v", err)
	}
	cfg.Place.JoinToken = ""
	w.end(w.start(cfg.Data, func(c *Config) { *c = cfg }))
}

// A node reuses no peer or advertise. A member whose directory has them from 0.8 must not silently move to other addresses.
func TestPeerAndAdvertiseAreNotRemembered(t *testing.T) {
	const gossip, next, peer, outside = "10.0.0.1:7946", "10.0.0.1:7947", "10.1.0.1:9000", "192.0.2.1"
	flags := ClusterConfig{Gossip: gossip, Peer: peer, Advertise: outside}
	of08 := enroll.Addresses{Gossip: gossip, Peer: peer, Advertise: outside}
	for _, c := range []struct {
		name     string
		last     enroll.Addresses
		given    ClusterConfig
		wantPeer string
		refusals []string
	}{
		{"left out", flags.addressesToRemember(), ClusterConfig{}, next, nil},
		{"left out after 0.8", of08, ClusterConfig{}, next, []string{"--peer " + peer, "--advertise " + outside}},
		{"only gossip after 0.8", of08, ClusterConfig{Gossip: gossip}, next, []string{"--peer " + peer, "--advertise " + outside}},
		{"given again after 0.8", of08, flags, peer, nil},
		{"the defaults are given after 0.8", of08, ClusterConfig{Peer: next, Advertise: "10.0.0.1"}, next, nil},
		{"moved after 0.8", of08, ClusterConfig{Gossip: "10.0.0.2:7946"}, "10.0.0.2:7947", nil},
		{"0.8 had no flags", enroll.Addresses{Gossip: gossip, Peer: next}, ClusterConfig{}, next, nil},
		{"0.8 had free ports", enroll.Addresses{Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0"}, ClusterConfig{}, "127.0.0.1:0", nil},
	} {
		cfg := DefaultConfig()
		cfg.Data, cfg.Listen, cfg.Admin = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
		cfg.Place.Gossip, cfg.Place.Peer, cfg.Place.Advertise = c.given.Gossip, c.given.Peer, c.given.Advertise
		if err := enroll.In(cfg.Data).SetAddresses(c.last); err != nil {
			t.Fatal(err)
		}

		cfg.Place = cfg.Place.resolved(cfg.Data) // as Start does, before Validate does it again
		if cfg.Place.Peer != c.wantPeer || cfg.Place.Advertise != c.given.Advertise {
			t.Errorf("%s: the node has %+v", c.name, cfg.Place.addresses())
		}
		err := cfg.Validate()
		if len(faultsOf(err)) != len(c.refusals) || slices.ContainsFunc(c.refusals, func(flag string) bool { return !strings.Contains(err.Error(), flag) }) {
			t.Errorf("%s: got %v, want a refusal for each of %q", c.name, err, c.refusals)
		}
	}
}
