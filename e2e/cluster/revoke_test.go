//go:build linux

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// A join token for gateways never grants the data role. A gateway that was dropped for being down can rejoin, unless
// the operator removes it. A removed data node is disconnected at once.
func TestClusterRolesAndRevocation(t *testing.T) {
	t.Parallel()
	first, _ := harness.FirstOfTokenCluster(t, "--remove-gateways-after=1s")
	first.Restart()
	d := &traffic.Director{T: t}
	members := func(want int) {
		t.Helper()
		harness.Eventually(t, fmt.Sprint(want, " members"), func() error {
			if st, text, err := first.Status(); err != nil || len(st.Members) != want {
				return fmt.Errorf("%s: %w", text, err)
			}
			return nil
		})
	}
	first.CtlFails("must be data or gateway", "join-token", "--role=")
	forData, forGateways := first.CtlOutput("join-token", "--role=data"), first.CtlOutput("join-token", "--role=gateway")
	refusesToStart(harness.Joiner(t, forData, "--roles=gateway"), "for the role data")

	data := harness.Joiner(t, forData) // gossip is slow to give up on a node if no other answers
	data.Restart()
	absent := harness.Joiner(t, forGateways, "--roles=gateway")
	absent.Restart()
	absentID := absent.NodeID()
	absent.Stop()

	gateway := harness.Joiner(t, forGateways)
	refusesToStart(gateway, "--roles gateway")
	asGateway := []string{"--roles=gateway"}
	gateway.Extra = asGateway
	gateway.Restart()
	tokens := first.People(1, "alice", "bob")
	gateway.Client(tokens["alice/1"]).Send(t, "bob", "hello")
	gateway.CtlFails("cannot create join tokens", "join-token")
	gateway.CtlFails("cannot request backups", "backup", "--to", filepath.Join(t.TempDir(), "backup"))
	gateway.Stop()

	gateway.Extra = nil
	refusesToStart(gateway, "--roles gateway")
	// A node does not check its own role if it gets its TLS files from flags, as with an offline CA. The other nodes must
	// still refuse it the data role.
	gateway.Args = gateway.Args[:len(gateway.Args)-2] // the token
	gateway.Extra = []string{
		"--cluster-key", gateway.TLSFile("cluster.key"), "--node-ca", gateway.TLSFile("ca.pem"),
		"--node-cert", gateway.TLSFile("node.pem"), "--node-key", gateway.TLSFile("node-key.pem"),
	}
	refusesToStart(gateway, "cannot have the role data")
	if _, err := os.Stat(gateway.TLSFile("ca-key.pem")); err == nil {
		t.Error("the gateway has the CA's key")
	}

	members(2)
	gateway.Extra = asGateway
	gateway.Restart()
	members(3)
	first.Ctl("node", "remove", absentID)
	first.CtlFails("there is no node", "node", "remove", absentID)
	refusesToStart(absent, "certificate is revoked")

	first.Ctl("node", "remove", "--force", data.NodeID())
	d.AwaitEnd(data, 0, "permanently removed")
	refusesToStart(data, "certificate is revoked")

	// The first node has the only copy of the data, so even a forced removal keeps it connected until the data has
	// moved.
	last := harness.Joiner(t, forData)
	last.Restart()
	last.Ctl("node", "remove", "--force", "1")
	d.AwaitEnd(first, 0, "permanently removed")
	last.WaitReady()
	if sent := last.Client(tokens["alice/1"]).Send(t, "bob", "again"); sent.Order != 2 {
		t.Errorf("%+v", sent)
	}
}
