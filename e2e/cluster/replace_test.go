//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// A node that dies permanently is replaced automatically after replace-after, so the cluster stays
// available when a second node hangs. Both get replicas again when they return, and their stale
// data is never served.
func TestClusterReplaces(t *testing.T) {
	t.Parallel()
	seed := seedtest.Seed(t)
	c := harness.StartCluster(t, 4, "--shards", "16", "--replace-after", "3s")
	d := &traffic.Director{T: t, Server: c.Nodes[0], RNG: rand.New(rand.NewPCG(seed, 4))}
	d.Cast(6, 2)
	d.CastOn(c)
	every := traffic.CastEverywhere(c)
	stop := d.Action()

	d.RNG.Shuffle(len(c.Nodes), func(i, j int) { c.Nodes[i], c.Nodes[j] = c.Nodes[j], c.Nodes[i] })
	dead, second, witness := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	id, other := dead.NodeID(), second.NodeID()
	d.TalkOn()
	dead.Kill()
	began := time.Now()
	awaitAlerts(witness, map[string]float64{"members_unreachable": 1})
	awaitStatus(d, witness, "the dead node is replaced", func(st harness.ClusterStatus) bool {
		return st.FullyReplicated && st.State(id) == "lost" && !st.Holds(id)
	})
	t.Logf("replaced %v after the kill", time.Since(began).Round(time.Millisecond))
	awaitAlerts(witness, map[string]float64{"members_unreachable": 1, `members{state="lost"}`: 1, "groups_under_replicated": 0, "shards_leaderless": 0})
	d.Judge("replaced")

	// Two of four nodes are down now, so a shard that was not really re-replicated would stall.
	d.PauseNode(second)
	d.TalkOn()
	d.AcceptedEverywhere(every, witness)
	awaitStatus(d, witness, "the paused node is marked lost", func(st harness.ClusterStatus) bool { return st.State(other) == "lost" })
	awaitAlerts(witness, map[string]float64{"members_unreachable": 2, `members{state="lost"}`: 2, "shards_leaderless": 0})
	harness.Eventually(t, "groups are short of replicas", func() error {
		if n, err := witness.Measure("rookery_cluster_groups_under_replicated"); err != nil || n == 0 {
			return fmt.Errorf("%v are under-replicated, %w", n, err)
		}
		return nil
	})
	d.Judge("another one hangs")

	d.ResumeNode(second)
	dead.Restart()
	d.TalkOn()
	awaitStatus(d, witness, "both are back", func(st harness.ClusterStatus) bool {
		return st.FullyReplicated && st.State(id) == "ready" && st.Holds(id) && st.State(other) == "ready" && st.Holds(other)
	})
	d.AcceptedEverywhere(every, dead)
	awaitAlerts(witness, map[string]float64{"members_unreachable": 0, `members{state="lost"}`: 0, "groups_under_replicated": 0, "shards_leaderless": 0})
	d.Settle()
	stop()
	d.JudgeAtRest()
	t.Logf("%d sent, %d delivered, %d connections", d.Count.Sents.Load(), d.Count.Delivers.Load(), d.Count.Welcomes.Load())
}

// One node of three is dead. The operator joins a new node and removes the dead one, and the newcomer
// dies while it is filled. The other two nodes have all data, so every shard goes on.
func TestClusterSurvivesItsNewcomer(t *testing.T) {
	secretFile := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secretFile, []byte(harness.NewID()), 0o600); err != nil {
		t.Fatal(err)
	}
	secret := "--cluster-secret-file=" + secretFile
	c := harness.StartCluster(t, 3, secret, harness.UnlimitedSends)
	d := &traffic.Director{T: t}
	every := traffic.CastEverywhere(c)
	witness, dead := c.Nodes[0], c.Nodes[2]
	deadID := dead.NodeID()

	dead.Kill()
	d.AcceptedEverywhere(every, witness)
	newcomer := c.Add(secret, harness.UnlimitedSends)
	witness.Ctl("node", "remove", "--force", deadID)
	awaitStatus(d, witness, "a quarter of the groups have moved", func(st harness.ClusterStatus) bool { return st.GroupsInPlace() >= len(st.Groups)/4 })
	newcomer.Kill()

	d.AcceptedEverywhere(every, witness)
	newcomer.Restart()
	c.AwaitReplicated()
}

// awaitAlerts waits until the node's cluster metrics have these values.
func awaitAlerts(s *harness.Server, want map[string]float64) {
	s.T.Helper()
	harness.Eventually(s.T, fmt.Sprint(want), func() error {
		for name, n := range want {
			if got, err := s.Measure("rookery_cluster_" + name); err != nil || got != n {
				return fmt.Errorf("%s is %v: %w", name, got, err)
			}
		}
		return nil
	})
}

// A running node that is removed by force keeps serving while the others need its votes, for
// example when a dead node leaves no majority without it. A dead node is removed once others hold
// its replicas, or at once by force, whether or not it learns of it. A removed node can never
// rejoin.
func TestClusterRemoves(t *testing.T) {
	t.Parallel()
	seed := seedtest.Seed(t)
	c := harness.StartCluster(t, 5, "--shards", "16")
	d := &traffic.Director{T: t, Server: c.Nodes[0], RNG: rand.New(rand.NewPCG(seed, 5))}
	d.Cast(6, 2)
	d.CastOn(c)
	every := traffic.CastEverywhere(c)
	stop := d.Action()

	d.RNG.Shuffle(len(c.Nodes), func(i, j int) { c.Nodes[i], c.Nodes[j] = c.Nodes[j], c.Nodes[i] })
	dead, living, hung, last, witness := c.Nodes[0], c.Nodes[1], c.Nodes[2], c.Nodes[3], c.Nodes[4]
	ids := map[*harness.Server]string{}
	for _, s := range c.Nodes {
		ids[s] = s.NodeID()
	}
	d.TalkOn()
	dead.Kill()
	witness.Ctl("node", "remove", "--force", ids[living])
	d.TalkOn()
	d.AcceptedEverywhere(every, witness)
	witness.Ctl("node", "remove", ids[dead])
	d.AwaitEnd(living, 0, "this node was permanently removed from the cluster")
	awaitStatus(d, witness, "the remaining nodes are fully replicated", func(st harness.ClusterStatus) bool { return st.FullyReplicated })
	d.Judge("two are removed")
	for _, s := range []*harness.Server{dead, living} {
		s.Start()
		d.TalkOn()
		d.AwaitEnd(s, 1, "the node was permanently removed from the cluster")
		witness.CtlFails("there is no node", "node", "remove", "--force", ids[s])
	}
	d.Judge("the removed came back")

	d.PauseNode(hung)
	awaitStatus(d, witness, "another leads group 0", func(st harness.ClusterStatus) bool { return st.Groups[0].Leader != 0 })
	witness.Ctl("node", "remove", "--force", ids[hung])
	awaitStatus(d, witness, "two nodes hold every replica", func(st harness.ClusterStatus) bool { return len(st.Members) == 2 && st.Replicas() == 2 })
	d.AcceptedEverywhere(every, witness)
	for _, s := range []*harness.Server{witness, last} { // nothing waits for the removed node any more
		awaitMembers(s, 2)
	}
	d.ResumeNode(hung)
	d.AwaitEnd(hung, 0, "this node was permanently removed from the cluster")
	d.Judge("a removed node resumes")

	last.Kill() // only one of the two nodes is left, which is not a majority
	awaitStatus(d, witness, "group 0 has no leader", func(st harness.ClusterStatus) bool { return st.Groups[0].Leader == 0 })
	witness.CtlFails("add --yes", "node", "remove", "--force", ids[last])
	witness.CtlFails("group 0", "node", "remove", "--force", "--yes", ids[last])
	last.Restart()
	d.AcceptedEverywhere(every, last)
	if st, text, err := witness.Status(); err != nil || st.State(ids[last]) == "" {
		t.Errorf("the refused removal took effect: %v %s", err, text)
	}
	d.Settle()
	stop()
	d.JudgeAtRest()
	t.Logf("%d sent, %d delivered, %d connections", d.Count.Sents.Load(), d.Count.Delivers.Load(), d.Count.Welcomes.Load())
}

// The last node cannot be removed, because no other node could take its users.
func TestLastNodeStays(t *testing.T) {
	s := harness.StartServer(t)
	for _, more := range [][]string{nil, {"--force"}} {
		s.CtlFails("no other node is ready to hold data", append([]string{"node", "remove", s.NodeID()}, more...)...)
		s.CtlFails(`there is no node "2"`, append([]string{"node", "remove", "2"}, more...)...)
	}
	s.People(1, "alice")
}

// awaitStatus keeps the phones sending until the given predicate accepts the node's cluster status.
func awaitStatus(d *traffic.Director, s *harness.Server, what string, is func(harness.ClusterStatus) bool) {
	d.T.Helper()
	harness.Within(d.T, harness.MoveTimeout, what, func() error {
		for _, p := range d.Phones {
			p.More(1)
		}
		st, text, err := s.Status()
		if err == nil && !is(st) {
			err = errors.New(text)
		}
		return err
	})
}

// awaitMembers waits until the node sees the given number of members.
func awaitMembers(s *harness.Server, nodes float64) {
	s.T.Helper()
	harness.Within(s.T, harness.MoveTimeout, "the node sees the expected number of members", func() error {
		n, err := s.Measure("rookery_membership_members")
		if err == nil && n != nodes {
			err = fmt.Errorf("it sees %v", n)
		}
		return err
	})
}
