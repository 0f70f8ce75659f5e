//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// clone prepares a node at other addresses, with a copy of the data directory.
func (s *server) clone() *server {
	s.t.Helper()
	c := newServer(s.t, "--gossip", freeAddress(s.t), "--peer", freeAddress(s.t))
	if s.alive() {
		d := &director{t: s.t}
		d.pauseNode(s)
		defer d.resumeNode(s)
	}
	if err := os.CopyFS(c.flag("--data"), os.DirFS(s.flag("--data"))); err != nil {
		s.t.Fatal(err)
	}
	return c
}

func (s *server) awaitStatusText(want string) {
	s.t.Helper()
	eventually(s.t, "the status says "+want, func() error {
		if text, err := s.operator([]string{"status"}); !strings.Contains(fmt.Sprint(text, err), want) {
			return fmt.Errorf("%s", fmt.Sprint(text, err))
		}
		return nil
	})
}

// The copy of a running node stops for good, and the node goes on. A stopped node may move.
func TestClusterRefusesClones(t *testing.T) {
	t.Parallel()
	const refusal = "is a copy of a node that was still running"
	first, _ := firstOfTokenCluster(t)
	first.restart()
	token := first.ctlOutput("join-token")
	second := joiner(t, token)
	second.restart()
	joiner(t, token).restart()
	(&cluster{t: t, nodes: []*server{first}}).awaitReplicated()
	alice := first.people(1, "alice", "bob")["alice/1"]

	clone := second.clone()
	clone.refusesToStart(refusal, "node 2 answered at "+second.flag("--peer"))
	second.client(alice).send(t, "bob", "from the original")
	second.stop()
	clone.refusesToStart(refusal)

	// The old machine boots after a move. It has the same incarnation, and does not know the new address.
	moved := second.clone()
	moved.restart()
	(&cluster{t: t, nodes: []*server{first, moved}}).awaitReplicated()
	second.refusesToStart("it is an older copy")
	moved.client(alice).send(t, "bob", "from the new address")
}

// A node that the members cannot call names its port, in the status too.
func TestClusterNamesAClosedPeerPort(t *testing.T) {
	t.Parallel()
	first, _ := firstOfTokenCluster(t)
	first.restart()
	closed := freeAddress(t)
	host, port, _ := strings.Cut(closed, ":")
	s := newServer(t, "--gossip", host+":0", "--advertise", host, "--peer", "127.0.9.9:"+port, "--join-token", first.ctlOutput("join-token"))
	s.start()
	s.awaitStatusText("does not connect to this node's peer address, " + closed)
}
