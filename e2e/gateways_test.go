//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func (s *server) awaitLinks(n float64) {
	s.t.Helper()
	eventually(s.t, "the number of links", func() error {
		return errors.Join(s.metric("rookery_peer_streams_out", n), s.metric("rookery_peer_streams_in", n))
	})
}

// awaitListed waits until s offers the other node to clients, or until it does not.
func (s *server) awaitListed(token string, other *server, listed bool) {
	s.t.Helper()
	eventually(s.t, "/v1/nodes is up to date", func() error {
		if code, answer := s.rest("GET /v1/nodes", token, ""); code != http.StatusOK || strings.Contains(fmt.Sprint(answer), other.address) != listed {
			return fmt.Errorf("%d %v", code, answer)
		}
		return nil
	})
}

// Gateways have no storage and no links to each other, yet know of each other and answer the
// operator. A restart turns a gateway into a data node, and a data node into a gateway.
func TestClusterGatewaysFormAStar(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--shards", "4")
	one, two := c.add("--roles", "gateway"), c.add("--roles", "gateway")
	alice := c.people(1, "alice", "bob")["alice/1"]
	one.client(alice).send(t, "bob", "hello")
	for _, part := range []string{"log", "store"} {
		if _, err := os.Stat(filepath.Join(one.flag("--data"), part)); err == nil {
			t.Errorf("a gateway has a %s", part)
		}
	}
	_, want := c.nodes[0].rest("GET /v1/push/vapid", alice, "")
	if code, got := one.rest("GET /v1/push/vapid", alice, ""); code != http.StatusOK || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the gateway's VAPID key: %d %v, want %v", code, got, want)
	}
	awaitMembers(t, one, two, c.nodes[0], c.nodes[1], c.nodes[2]) // asks the first
	one.awaitLinks(3)
	one.awaitListed(alice, two, true)
	two.kill()
	one.awaitListed(alice, two, false)

	two.args[len(two.args)-3] = "data,gateway" // the value of --roles, before --join
	two.restart()
	former := c.nodes[1]
	former.stop()
	former.extra = []string{"--roles", "gateway"}
	former.restart()
	eventually(t, "the replicas have moved", func() error {
		st, text, err := c.nodes[0].status()
		if err == nil && (!st.FullyReplicated || st.holds(former.nodeID())) {
			err = errors.New(text)
		}
		return err
	})
	one.awaitLinks(4)
	c.people(1, "carol") // waits until leadership stops moving
	if sent := one.client(alice).send(t, "bob", "again"); sent.Order != 2 {
		t.Errorf("the conversation did not continue: %+v", sent)
	}
}
