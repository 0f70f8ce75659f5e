package node

import (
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

	cfg := gateway.cfg.Node
	cfg.Place.JoinToken = tokens[1]
	if _, err := Start(cfg); err == nil || !strings.Contains(err.Error(), "remove the token") {
		t.Fatalf("with another cluster's token: %v", err)
	}
	cfg.Place.JoinToken = ""
	w.end(w.start(cfg.Data, func(c *Config) { *c = cfg }))
}
