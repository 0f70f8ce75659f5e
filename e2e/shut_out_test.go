//go:build e2e

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// withFolderOf prepares a node whose certificate comes from the CA in a removed node's tls folder. If
// victim is set, which must be stopped, the node has its id and data.
func withFolderOf(t *testing.T, removed, seed, victim *server) *server {
	t.Helper()
	s := newServer(t, "--gossip", freeAddress(t), "--peer", freeAddress(t), "--join", seed.flag("--gossip"), "--shards=2")
	if victim != nil {
		if err := errors.Join(os.CopyFS(s.flag("--data"), os.DirFS(victim.flag("--data"))), os.RemoveAll(s.tlsFile(""))); err != nil {
			t.Fatal(err)
		}
	}

	mint := exec.Command(binary(t), "tls", "node", "--data", s.flag("--data"), "--ca", removed.tlsFile(""))
	if out, err := mint.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return s
}

// expectShutOut starts such a node, which the members must refuse.
func (s *server) expectShutOut() {
	s.t.Helper()
	// With its victim's address it would stop by itself, as a clone does.
	if err := os.RemoveAll(filepath.Join(s.flag("--data"), "view")); err != nil {
		s.t.Fatal(err)
	}
	before := len(s.logged())
	s.start()
	eventually(s.t, "the node is refused", func() error {
		log := s.logged()[before:]
		if strings.Contains(log, "this node is a member") {
			s.t.Fatal("the node was admitted")
		}
		if !strings.Contains(log, "the cluster does not know this node's key") {
			return errors.New("it has not logged a refusal")
		}
		return nil
	})
}

// expectMemberAudit waits until the audit log has exactly these joins and removals, in any order.
func (s *server) expectMemberAudit(want ...string) {
	s.t.Helper()
	slices.Sort(want)
	eventually(s.t, "joins and removals in the audit log", func() error {
		var page struct {
			Entries []struct {
				By, Action string
				Target     map[string]string
			}
		}
		if err := json.Unmarshal([]byte(s.ctlOutput("audit", "--json")), &page); err != nil {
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
	first, _ := firstOfTokenCluster(t, soon)
	first.restart()
	token := first.ctlOutput("join-token")
	second, absent, removed := joiner(t, token, soon), joiner(t, token, soon), joiner(t, token, soon)
	for _, s := range []*server{second, absent, removed} {
		s.restart()
	}
	c := &cluster{t: t, nodes: []*server{first, second, absent}}
	c.awaitReplicated()
	people := first.people(1, "alice", "bob")

	gateway := joiner(t, token, "--roles=gateway")
	gateway.restart()
	gateway.stop()
	absent.stop()
	successor := joiner(t, token, soon)
	successor.restart()
	if out := first.ctlOutput("node", "remove", "4", "--yes", "--wait=1m"); !strings.Contains(out, "rookery ctl key rotate") {
		t.Errorf("no next steps:\n%s", out)
	}
	(&director{t: t}).awaitEnd(removed, 0, "permanently removed")
	absent.restart()
	gateway.restart() // it is no member, and is known by the key from its last run
	gateway.client(people["alice/1"]).send(t, "bob", "hello")
	gateway.stop()
	c.nodes = append(c.nodes, successor)
	c.awaitReplicated()

	stranger := withFolderOf(t, removed, absent, nil)
	stranger.expectShutOut()
	stranger.kill()

	for _, s := range c.nodes {
		s.stop()
	}
	impostor := withFolderOf(t, removed, absent, second)
	for _, s := range c.nodes {
		s.start()
	}
	c.awaitReplicated()

	// From its second start on, the impostor announces a later start of the member, at its own address.
	impostor.expectShutOut()
	impostor.kill()
	impostor.expectShutOut()
	c.awaitReplicated()
	second.client(people["alice/1"]).send(t, "bob", "again")

	first.expectMemberAudit("node.joined 2", "node.joined 3", "node.joined 4", "node.joined 6", "node.removed 4",
		"node.joined 5", "node.removed 5", "node.joined 5", "node.removed 5")
}

// A cluster from before the keys of nodes is protected once it is upgraded, also against a node that it had removed before.
func TestUpgradedClusterShutsOutARemovedDataNode(t *testing.T) {
	t.Parallel()
	old := running(release("0.3").server(t))
	first, _ := firstOfTokenCluster(t)
	first.begin = old
	first.restart()
	token := first.ctlOutput("join-token")
	second, removed := joiner(t, token), joiner(t, token)
	for _, s := range []*server{second, removed} {
		s.begin = old
		s.restart()
	}
	first.ctlOutput("node", "remove", "3", "--yes", "--wait=1m")

	first.stop()
	second.stop()
	impostor := withFolderOf(t, removed, second, second)
	for _, s := range []*server{first, second} {
		s.begin = (*exec.Cmd).Start
		s.start()
	}
	first.waitReady()
	second.waitReady()
	eventually(t, "every key is recorded", func() error {
		if text := first.ctlOutput("status"); strings.Contains(text, "knows no key") {
			return fmt.Errorf("%s", text)
		}
		return nil
	})

	withFolderOf(t, removed, second, nil).expectShutOut()
	joiner(t, token).restart() // a token from before the upgrade
	impostor.expectShutOut()
}
