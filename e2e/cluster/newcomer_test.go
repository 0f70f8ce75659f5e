//go:build linux

package cluster

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// cloneServer prepares a new node that has a copy of s's data directory, but different addresses.
func cloneServer(s *harness.Server) *harness.Server {
	s.T.Helper()
	c := harness.NewServer(s.T, "--gossip", harness.FreeAddress(s.T), "--peer", harness.FreeAddress(s.T))
	if s.Alive() {
		d := &traffic.Director{T: s.T}
		d.PauseNode(s)
		defer d.ResumeNode(s)
	}
	if err := os.CopyFS(c.Flag("--data"), os.DirFS(s.Flag("--data"))); err != nil {
		s.T.Fatal(err)
	}
	return c
}

func awaitStatusText(s *harness.Server, want string) {
	s.T.Helper()
	harness.Eventually(s.T, "the status says "+want, func() error {
		if text, err := s.Operator([]string{"status"}); !strings.Contains(fmt.Sprint(text, err), want) {
			return fmt.Errorf("%s", fmt.Sprint(text, err))
		}
		return nil
	})
}

// A copy of a running node stops permanently, and the original keeps running. A stopped node may move to another
// address.
func TestClusterRefusesClones(t *testing.T) {
	t.Parallel()
	const refusal = "is a copy of a node that was still running"
	first, _ := harness.FirstOfTokenCluster(t)
	first.Restart()
	token := first.CtlOutput("join-token")
	second := harness.Joiner(t, token)
	second.Restart()
	harness.Joiner(t, token).Restart()
	(&harness.Cluster{T: t, Nodes: []*harness.Server{first}}).AwaitReplicated()
	alice := first.People(1, "alice", "bob")["alice/1"]

	clone := cloneServer(second)
	refusesToStart(clone, refusal, "node 2 answered at "+second.Flag("--peer"))
	second.Client(alice).Send(t, "bob", "from the original")
	second.Stop()
	refusesToStart(clone, refusal)

	// The node moves to a new address, and then its old machine boots. The old copy has the same incarnation, and does
	// not know the new address.
	moved := cloneServer(second)
	moved.Restart()
	(&harness.Cluster{T: t, Nodes: []*harness.Server{first, moved}}).AwaitReplicated()
	refusesToStart(second, "it is an older copy")
	moved.Client(alice).Send(t, "bob", "from the new address")
}

// If the members cannot connect to a node's peer port, that node names its peer address as the problem in the cluster
// status.
func TestClusterNamesAClosedPeerPort(t *testing.T) {
	t.Parallel()
	first, _ := harness.FirstOfTokenCluster(t)
	first.Restart()
	closed := harness.FreeAddress(t)
	host, port, _ := strings.Cut(closed, ":")
	s := harness.NewServer(t, "--gossip", host+":0", "--advertise", host, "--peer", "127.0.9.9:"+port, "--join-token", first.CtlOutput("join-token"))
	s.Start()
	awaitStatusText(s, "does not connect to this node's peer address, "+closed)
}
