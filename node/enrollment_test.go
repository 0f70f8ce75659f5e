package node

import (
	"cmp"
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

// An address that is taken out of the file or the variables ends. A flag lasts while the gossip address does.
func TestWhichAddressesAreRemembered(t *testing.T) {
	const gossip, nextPort, peer, outside = "10.0.0.1:7946", "10.0.0.1:7947", "10.0.0.1:9000", "192.0.2.1"
	for _, c := range []struct{ source, nextGossip, wantPeer, wantAdvertise string }{
		{"flag", "", peer, outside},
		{"flag", gossip, peer, outside},
		{"flag", "10.0.0.2:7946", "10.0.0.2:7947", ""},
		{"file", "", nextPort, ""},
		{"file", gossip, nextPort, ""},
		{"variable", "", nextPort, ""},
	} {
		first := Config{Place: ClusterConfig{Gossip: gossip, Peer: peer, Advertise: outside}, Settings: givenBy{source: c.source}}
		next := ClusterConfig{Gossip: c.nextGossip}.withAddresses(first.addressesToRemember())
		if next.Gossip != cmp.Or(c.nextGossip, gossip) || next.Peer != c.wantPeer || next.Advertise != c.wantAdvertise {
			t.Errorf("%+v: the next start has %+v", c, next.addresses())
		}
	}
}

type givenBy struct {
	SettingTable
	source string
}

func (g givenBy) List(map[string]string) []Setting {
	return []Setting{{Name: "peer", Value: "given", Source: g.source}, {Name: "advertise", Value: "given", Source: g.source}}
}
