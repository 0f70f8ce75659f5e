//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// moveTimeout is how long a node's replicas may take to move to other nodes.
const moveTimeout = 3 * waitTimeout

// A node that dies permanently is replaced automatically after replace-after, so the cluster stays
// available when a second node hangs. Both get replicas again when they return, and their stale
// data is never served.
func TestClusterReplaces(t *testing.T) {
	t.Parallel()
	seed := seedtest.Seed(t)
	c := startCluster(t, 4, "--shards", "16", "--replace-after", "3s")
	d := &director{t: t, server: c.nodes[0], rng: rand.New(rand.NewPCG(seed, 4))}
	d.cast(6, 2)
	d.castOn(c)
	every := castEverywhere(c)
	stop := d.action()

	d.rng.Shuffle(len(c.nodes), func(i, j int) { c.nodes[i], c.nodes[j] = c.nodes[j], c.nodes[i] })
	dead, second, witness := c.nodes[0], c.nodes[1], c.nodes[2]
	id, other := dead.nodeID(), second.nodeID()
	d.talkOn()
	dead.kill()
	began := time.Now()
	witness.awaitAlerts(map[string]float64{"members_unreachable": 1})
	d.awaitStatus(witness, "the dead node is replaced", func(st clusterStatus) bool {
		return st.FullyReplicated && st.state(id) == "lost" && !st.holds(id)
	})
	t.Logf("replaced %v after the kill", time.Since(began).Round(time.Millisecond))
	witness.awaitAlerts(map[string]float64{"members_unreachable": 1, `members{state="lost"}`: 1, "groups_under_replicated": 0, "shards_leaderless": 0})
	d.judge("replaced")

	// Two of four nodes are down now, so a shard that was not really re-replicated would stall.
	d.pauseNode(second)
	d.talkOn()
	d.acceptedEverywhere(every, witness)
	d.awaitStatus(witness, "the paused node is marked lost", func(st clusterStatus) bool { return st.state(other) == "lost" })
	witness.awaitAlerts(map[string]float64{"members_unreachable": 2, `members{state="lost"}`: 2, "shards_leaderless": 0})
	eventually(t, "groups are short of replicas", func() error {
		if n, err := witness.measure("rookery_cluster_groups_under_replicated"); err != nil || n == 0 {
			return fmt.Errorf("%v are under-replicated, %w", n, err)
		}
		return nil
	})
	d.judge("another one hangs")

	d.resumeNode(second)
	dead.restart()
	d.talkOn()
	d.awaitStatus(witness, "both are back", func(st clusterStatus) bool {
		return st.FullyReplicated && st.state(id) == "ready" && st.holds(id) && st.state(other) == "ready" && st.holds(other)
	})
	d.acceptedEverywhere(every, dead)
	witness.awaitAlerts(map[string]float64{"members_unreachable": 0, `members{state="lost"}`: 0, "groups_under_replicated": 0, "shards_leaderless": 0})
	d.settle()
	stop()
	d.judgeAtRest()
	t.Logf("%d sent, %d delivered, %d connections", d.count.sents.Load(), d.count.delivers.Load(), d.count.welcomes.Load())
}

// One node of three is dead. The operator joins a new node and removes the dead one, and the newcomer
// dies while it is filled. The other two nodes have all data, so every shard goes on.
func TestClusterSurvivesItsNewcomer(t *testing.T) {
	secretFile := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secretFile, []byte(newID()), 0o600); err != nil {
		t.Fatal(err)
	}
	secret := "--cluster-secret-file=" + secretFile
	c := startCluster(t, 3, secret, unlimitedSends)
	d := &director{t: t}
	every := castEverywhere(c)
	witness, dead := c.nodes[0], c.nodes[2]
	deadID := dead.nodeID()

	dead.kill()
	d.acceptedEverywhere(every, witness)
	newcomer := c.add(secret, unlimitedSends)
	witness.ctl("node", "remove", "--force", deadID)
	d.awaitStatus(witness, "a quarter of the groups have moved", func(st clusterStatus) bool { return st.groupsInPlace() >= len(st.Groups)/4 })
	newcomer.kill()

	d.acceptedEverywhere(every, witness)
	newcomer.restart()
	c.awaitReplicated()
}

// awaitAlerts waits until the node's cluster metrics have these values.
func (s *server) awaitAlerts(want map[string]float64) {
	s.t.Helper()
	eventually(s.t, fmt.Sprint(want), func() error {
		for name, n := range want {
			if got, err := s.measure("rookery_cluster_" + name); err != nil || got != n {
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
	c := startCluster(t, 5, "--shards", "16")
	d := &director{t: t, server: c.nodes[0], rng: rand.New(rand.NewPCG(seed, 5))}
	d.cast(6, 2)
	d.castOn(c)
	every := castEverywhere(c)
	stop := d.action()

	d.rng.Shuffle(len(c.nodes), func(i, j int) { c.nodes[i], c.nodes[j] = c.nodes[j], c.nodes[i] })
	dead, living, hung, last, witness := c.nodes[0], c.nodes[1], c.nodes[2], c.nodes[3], c.nodes[4]
	ids := map[*server]string{}
	for _, s := range c.nodes {
		ids[s] = s.nodeID()
	}
	d.talkOn()
	dead.kill()
	witness.ctl("node", "remove", "--force", ids[living])
	d.talkOn()
	d.acceptedEverywhere(every, witness)
	witness.ctl("node", "remove", ids[dead])
	d.awaitEnd(living, 0, "this node was permanently removed from the cluster")
	d.awaitStatus(witness, "the remaining nodes are fully replicated", func(st clusterStatus) bool { return st.FullyReplicated })
	d.judge("two are removed")
	for _, s := range []*server{dead, living} {
		s.start()
		d.talkOn()
		d.awaitEnd(s, 1, "the node was permanently removed from the cluster")
		witness.ctlFails("there is no node", "node", "remove", "--force", ids[s])
	}
	d.judge("the removed came back")

	d.pauseNode(hung)
	d.awaitStatus(witness, "another leads group 0", func(st clusterStatus) bool { return st.Groups[0].Leader != 0 })
	witness.ctl("node", "remove", "--force", ids[hung])
	d.awaitStatus(witness, "two nodes hold every replica", func(st clusterStatus) bool { return len(st.Members) == 2 && st.replicas() == 2 })
	d.acceptedEverywhere(every, witness)
	for _, s := range []*server{witness, last} { // nothing waits for the removed node any more
		s.awaitMembers(2)
	}
	d.resumeNode(hung)
	d.awaitEnd(hung, 0, "this node was permanently removed from the cluster")
	d.judge("a removed node resumes")

	last.kill() // and one of two is no majority
	d.awaitStatus(witness, "group 0 has no leader", func(st clusterStatus) bool { return st.Groups[0].Leader == 0 })
	witness.ctlFails("add --yes", "node", "remove", "--force", ids[last])
	witness.ctlFails("group 0", "node", "remove", "--force", "--yes", ids[last])
	last.restart()
	d.acceptedEverywhere(every, last)
	if st, text, err := witness.status(); err != nil || st.state(ids[last]) == "" {
		t.Errorf("the refused removal took effect: %v %s", err, text)
	}
	d.settle()
	stop()
	d.judgeAtRest()
	t.Logf("%d sent, %d delivered, %d connections", d.count.sents.Load(), d.count.delivers.Load(), d.count.welcomes.Load())
}

// The last node cannot be removed, because no other node could take its users.
func TestLastNodeStays(t *testing.T) {
	s := startServer(t)
	for _, more := range [][]string{nil, {"--force"}} {
		s.ctlFails("no other node is ready to hold data", append([]string{"node", "remove", s.nodeID()}, more...)...)
		s.ctlFails(`there is no node "2"`, append([]string{"node", "remove", "2"}, more...)...)
	}
	s.people(1, "alice")
}

// talkOn has every phone send, and waits until the first messages are accepted.
func (d *director) talkOn() {
	d.t.Helper()
	sents := d.count.sents.Load()
	for _, p := range d.phones {
		p.more(2 + d.rng.IntN(12))
	}
	d.await("sents", &d.count.sents, sents+1+d.rng.Int64N(int64(len(d.phones))))
}

// awaitStatus keeps the phones sending until the node's cluster status satisfies is.
func (d *director) awaitStatus(s *server, what string, is func(clusterStatus) bool) {
	d.t.Helper()
	within(d.t, moveTimeout, what, func() error {
		for _, p := range d.phones {
			p.more(1)
		}
		st, text, err := s.status()
		if err == nil && !is(st) {
			err = errors.New(text)
		}
		return err
	})
}

// awaitMembers waits until the node sees the given number of members.
func (s *server) awaitMembers(nodes float64) {
	s.t.Helper()
	within(s.t, moveTimeout, "the node sees the expected number of members", func() error {
		n, err := s.measure("rookery_membership_members")
		if err == nil && n != nodes {
			err = fmt.Errorf("it sees %v", n)
		}
		return err
	})
}

// awaitEnd waits until the process exits by itself, and checks its exit code and logged reason.
func (d *director) awaitEnd(s *server, code int, why string) {
	d.t.Helper()
	within(d.t, moveTimeout, "the process ends", func() error {
		if s.alive() {
			return errors.New("still running")
		}
		return nil
	})
	if output := s.logTail(); s.process.ProcessState.ExitCode() != code || !strings.Contains(output, why) {
		d.t.Errorf("the process ended with %v and logged %q; want exit code %d and: %s", s.process.ProcessState, output, code, why)
	}
}

// logTail returns what the server has logged since its last start.
func (s *server) logTail() string {
	text := s.logged()
	return text[max(0, strings.LastIndex(text, "==== start ")):]
}

func (d *director) acceptedEverywhere(every *everywhere, s *server) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), waitTimeout)
	defer cancel()
	if err := every.accepted(ctx, s); err != nil {
		d.t.Fatal(err)
	}
}

// ctl runs a `rookery ctl` command, which must succeed.
func (s *server) ctl(args ...string) {
	s.t.Helper()
	if output, err := s.operator(args); err != nil {
		s.t.Fatalf("ctl %s: %v: %s", strings.Join(args, " "), err, output)
	}
}

// ctlFails runs a `rookery ctl` command, which must fail with the given reason.
func (s *server) ctlFails(why string, args ...string) {
	s.t.Helper()
	output, err := s.operator(args)
	if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) || !strings.Contains(output, why) {
		s.t.Errorf("ctl %s: %v, %q; it should fail with %q", strings.Join(args, " "), err, output, why)
	}
	s.t.Logf("refused: %s", strings.TrimSpace(output))
}

func (s *server) operator(args []string) (output string, err error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), moveTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, binary(s.t), append([]string{"ctl", "--admin", s.adminAddress()}, args...)...).CombinedOutput()
	return string(out), err
}
