//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// A token for gateways never leads to the data role. A gateway that was dropped for being down
// returns, unless the operator removes it. A removed data node is cut off at once.
func TestClusterRolesAndRevocation(t *testing.T) {
	t.Parallel()
	first, _ := firstOfTokenCluster(t, "--remove-gateways-after=1s")
	first.restart()
	d := &director{t: t}
	members := func(want int) {
		t.Helper()
		eventually(t, fmt.Sprint(want, " members"), func() error {
			if st, text, err := first.status(); err != nil || len(st.Members) != want {
				return fmt.Errorf("%s: %w", text, err)
			}
			return nil
		})
	}
	first.ctlFails("must be data or gateway", "join-token", "--role=")
	forData, forGateways := first.ctlOutput("join-token", "--role=data"), first.ctlOutput("join-token", "--role=gateway")
	joiner(t, forData, "--roles=gateway").refusesToStart("for the role data")

	data := joiner(t, forData) // gossip is slow to give up on a node if no other answers
	data.restart()
	absent := joiner(t, forGateways, "--roles=gateway")
	absent.restart()
	absentID := absent.nodeID()
	absent.stop()

	gateway := joiner(t, forGateways)
	gateway.refusesToStart("--roles gateway")
	asGateway := []string{"--roles=gateway"}
	gateway.extra = asGateway
	gateway.restart()
	tokens := first.people(1, "alice", "bob")
	gateway.client(tokens["alice/1"]).send(t, "bob", "hello")
	gateway.ctlFails("cannot create join tokens", "join-token")
	gateway.ctlFails("gets no backups", "backup", "--to", filepath.Join(t.TempDir(), "backup"))
	gateway.stop()

	gateway.extra = nil
	gateway.refusesToStart("--roles gateway")
	// With its files named as an offline CA's, the node skips its own check.
	gateway.args = gateway.args[:len(gateway.args)-2] // the token
	gateway.extra = []string{
		"--cluster-key", gateway.tlsFile("cluster.key"), "--node-ca", gateway.tlsFile("ca.pem"),
		"--node-cert", gateway.tlsFile("node.pem"), "--node-key", gateway.tlsFile("node-key.pem"),
	}
	gateway.refusesToStart("cannot have the role data")
	if _, err := os.Stat(gateway.tlsFile("ca-key.pem")); err == nil {
		t.Error("the gateway has the CA's key")
	}

	members(2)
	gateway.extra = asGateway
	gateway.restart()
	members(3)
	first.ctl("node", "remove", absentID)
	first.ctlFails("there is no node", "node", "remove", absentID)
	absent.refusesToStart("certificate is revoked")

	first.ctl("node", "remove", "--force", data.nodeID())
	d.awaitEnd(data, 0, "permanently removed")
	data.refusesToStart("certificate is revoked")

	// Without the first node's vote its data would be lost, so it is not cut off before that has moved.
	last := joiner(t, forData)
	last.restart()
	last.ctl("node", "remove", "--force", "1")
	d.awaitEnd(first, 0, "permanently removed")
	last.waitReady()
	if sent := last.client(tokens["alice/1"]).send(t, "bob", "again"); sent.Order != 2 {
		t.Errorf("%+v", sent)
	}
}
