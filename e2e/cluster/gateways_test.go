//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Gateways have no storage and no links to each other, yet know of each other and answer the
// operator. A restart turns a gateway into a data node, and a data node into a gateway.
func TestClusterGatewaysFormAStar(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--shards", "4")
	one, two := c.Add("--roles", "gateway"), c.Add("--roles", "gateway")
	alice := c.People(1, "alice", "bob")["alice/1"]
	one.Client(alice).Send(t, "bob", "hello")
	for _, part := range []string{"log", "store"} {
		if _, err := os.Stat(filepath.Join(one.Flag("--data"), part)); err == nil {
			t.Errorf("a gateway has a %s", part)
		}
	}
	_, want := c.Nodes[0].REST("GET /v1/push/vapid", alice, "")
	if code, got := one.REST("GET /v1/push/vapid", alice, ""); code != http.StatusOK || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the gateway's VAPID key: %d %v, want %v", code, got, want)
	}
	harness.AwaitMembers(t, one, two, c.Nodes[0], c.Nodes[1], c.Nodes[2]) // asks the first
	one.AwaitLinks(3)
	one.AwaitListed(alice, two, true)
	two.Kill()
	one.AwaitListed(alice, two, false)

	two.Args[len(two.Args)-3] = "data,gateway" // the value of --roles, before --join
	two.Restart()
	former := c.Nodes[1]
	former.Stop()
	former.Extra = []string{"--roles", "gateway"}
	former.Restart()
	harness.Eventually(t, "the replicas have moved", func() error {
		st, text, err := c.Nodes[0].Status()
		if err == nil && (!st.FullyReplicated || st.Holds(former.NodeID())) {
			err = errors.New(text)
		}
		return err
	})
	one.AwaitLinks(4)
	c.People(1, "carol") // waits until leadership stops moving
	if sent := one.Client(alice).Send(t, "bob", "again"); sent.Order != 2 {
		t.Errorf("the conversation did not continue: %+v", sent)
	}
}
