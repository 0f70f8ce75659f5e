//go:build linux

package cluster

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// expectMemberAudit waits until the audit log has exactly these joins and removals, in any order.
func expectMemberAudit(s *harness.Server, want ...string) {
	s.T.Helper()
	slices.Sort(want)
	harness.Eventually(s.T, "joins and removals in the audit log", func() error {
		var page struct {
			Entries []struct {
				By, Action string
				Target     map[string]string
			}
		}
		if err := json.Unmarshal([]byte(s.CtlOutput("audit", "--json")), &page); err != nil {
			return err
		}
		var got []string
		for _, e := range page.Entries {
			if e.By == "cluster" {
				got = append(got, e.Action+" "+e.Target["number"])
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("got %q", got)
		}
		return nil
	})
}

// The tls folder of a removed data node admits no new node and no impostor, also at a member that
// was down during the removal, and after every node has restarted.
func TestClusterShutsOutARemovedDataNode(t *testing.T) {
	t.Parallel()
	const soon = "--replace-after=2s" // a removal waits for the replicas of a node that is down
	first, _ := harness.FirstOfTokenCluster(t, soon)
	first.Restart()
	token := first.CtlOutput("join-token")
	second, absent, removed := harness.Joiner(t, token, soon), harness.Joiner(t, token, soon), harness.Joiner(t, token, soon)
	for _, s := range []*harness.Server{second, absent, removed} {
		s.Restart()
	}
	c := &harness.Cluster{T: t, Nodes: []*harness.Server{first, second, absent}}
	c.AwaitReplicated()
	people := first.People(1, "alice", "bob")

	gateway := harness.Joiner(t, token, "--roles=gateway")
	gateway.Restart()
	gateway.Stop()
	absent.Stop()
	successor := harness.Joiner(t, token, soon)
	successor.Restart()
	if out := first.CtlOutput("node", "remove", "4", "--yes", "--wait=1m"); !strings.Contains(out, "rookery ctl key rotate") {
		t.Errorf("no next steps:\n%s", out)
	}
	(&traffic.Director{T: t}).AwaitEnd(removed, 0, "permanently removed")
	absent.Restart()
	gateway.Restart() // the gateway is not a member, so the cluster recognises it by the key from its last run
	gateway.Client(people["alice/1"]).Send(t, "bob", "hello")
	gateway.Stop()
	c.Nodes = append(c.Nodes, successor)
	c.AwaitReplicated()

	stranger := harness.WithFolderOf(t, removed, absent, nil)
	stranger.ExpectShutOut()
	stranger.Kill()

	for _, s := range c.Nodes {
		s.Stop()
	}
	impostor := harness.WithFolderOf(t, removed, absent, second)
	for _, s := range c.Nodes {
		s.Start()
	}
	c.AwaitReplicated()

	// From its second start on, the impostor claims to be the real member, and to have restarted at a new address.
	impostor.ExpectShutOut()
	impostor.Kill()
	impostor.ExpectShutOut()
	c.AwaitReplicated()
	second.Client(people["alice/1"]).Send(t, "bob", "again")

	expectMemberAudit(first, "node.joined 2", "node.joined 3", "node.joined 4", "node.joined 6", "node.removed 4",
		"node.joined 5", "node.removed 5", "node.joined 5", "node.removed 5")
}
