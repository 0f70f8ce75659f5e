package settings

import (
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/enroll"
)

// A mistake in these flags must not start a cluster of its own, nor print the token.
func TestJoiningFaults(t *testing.T) {
	for flags, want := range map[string]string{
		"--join-token=":                                "the token is empty",
		"--join-token=private":                         "not a join token",
		"--join-token=rkjoin1_private":                 "incomplete or damaged",
		"--gossip=10.0.0.1:7946":                       "has lost its data directory, set join-token",
		"--init-cluster=true":                          "give the IP address",
		"--init-cluster=0.0.0.0":                       "set advertise",
		"--init-cluster=10.0.0.1 --join=10.0.0.2:1":    "only for the first node",
		"--init-cluster=10.0.0.1 --bootstrap-expect=1": "already has a first node",
		"--init-cluster=::1 --cluster-secret-file=x":   "use gossip and join instead",
	} {
		if _, err := Load(strings.Fields(flags), nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "private") {
			t.Errorf("%s: %v", flags, err)
		}
	}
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
			t.Errorf("%s: the node has %+v", c.name, cfg.Addresses())
		}
		err := cfg.Validate()
		if len(faultsOf(err)) != len(c.refusals) || slices.ContainsFunc(c.refusals, func(flag string) bool { return !strings.Contains(err.Error(), flag) }) {
			t.Errorf("%s: got %v, want a refusal for each of %q", c.name, err, c.refusals)
		}
	}
}
