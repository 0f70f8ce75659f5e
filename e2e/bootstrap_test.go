//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// startExpecting starts n empty nodes that expect three, and does not wait for them.
func startExpecting(t *testing.T, n int, more ...string) *cluster {
	c := &cluster{t: t}
	for range n {
		c.seeds = append(c.seeds, freeAddress(t))
	}
	for _, gossip := range c.seeds {
		s := newServer(t, append([]string{"--gossip", gossip, "--join", strings.Join(c.seeds, ","), "--bootstrap-expect", "3", "--shards", "4"}, more...)...)
		s.start()
		c.nodes = append(c.nodes, s)
	}
	return c
}

// awaitMembers waits until the nodes are a fully replicated cluster that has no other member.
func awaitMembers(t *testing.T, nodes ...*server) {
	t.Helper()
	for _, s := range nodes {
		s.waitReady()
	}
	within(t, 2*waitTimeout, "the nodes are the cluster's only members", func() error {
		var st clusterStatus
		err := nodes[0].ask("/v1/status", &st)
		absent := func(s *server) bool { return st.state(s.nodeID()) != "ready" }
		if err == nil && (!st.FullyReplicated || len(st.Members) != len(nodes) || slices.ContainsFunc(nodes, absent)) {
			err = fmt.Errorf("%+v", st)
		}
		return err
	})
}

// Nodes that are killed at random during their election still form one cluster.
func TestClusterBootstrapWithCrashes(t *testing.T) {
	t.Parallel()
	rng, rounds := rand.New(rand.NewPCG(seedtest.Seed(t), 7)), 1
	if torture {
		rounds = 12
	}
	for round := range rounds {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			c := startExpecting(t, 3+rng.IntN(3))
			for range 10 {
				<-time.After(time.Duration(rng.IntN(600)) * time.Millisecond)
				s := c.nodes[rng.IntN(len(c.nodes))]
				s.kill()
				s.start()
			}
			awaitMembers(t, c.nodes...)
		})
	}
}

// The node that created the cluster loses its volume while the others are down. It must
// wait for them, and then take its former member's place.
func TestClusterReplacesWipedNode(t *testing.T) {
	t.Parallel()
	c := startExpecting(t, 3)
	awaitMembers(t, c.nodes...)
	alice := c.people(1, "alice", "bob")["alice/1"]
	creator := c.nodes[slices.IndexFunc(c.nodes, func(s *server) bool { return strings.Contains(s.logged(), "was elected") })]
	creator.client(alice).send(t, "bob", "before")
	for _, s := range c.nodes {
		s.kill()
	}
	if err := os.RemoveAll(creator.flag("--data")); err != nil {
		t.Fatal(err)
	}
	creator.start()
	eventually(t, "the wiped node logs why it waits", func() error {
		if log := creator.logged(); !strings.Contains(log[strings.LastIndex(log, "==== start"):], "join addresses must answer") {
			return errors.New("not yet")
		}
		return nil
	})
	for _, s := range c.nodes {
		if s != creator {
			s.start()
		}
	}
	awaitMembers(t, c.nodes...)
	c.people(1, "carol") // waits until leadership stops moving
	if sent := creator.client(alice).send(t, "bob", "after"); sent.Order != 2 {
		t.Errorf("the conversation did not continue: %+v", sent)
	}
}

// Dead gateways are removed. One that restarts and one that was only paused both serve again,
// although new gateways have taken their numbers.
func TestClusterRemovesDeadGateways(t *testing.T) {
	t.Parallel()
	c := startExpecting(t, 3, "--remove-gateways-after", "1s")
	awaitMembers(t, c.nodes...)
	killed, paused := c.add("--roles", "gateway"), c.add("--roles", "gateway")
	alice := c.people(1, "alice", "bob")["alice/1"]
	d := &director{t: t}
	attaches := func(s *server) {
		eventually(t, "a session attaches", func() error { _, _, err := s.hello(alice); return err })
	}
	attaches(paused) // under its old number
	killed.kill()
	d.pauseNode(paused)
	awaitMembers(t, c.nodes[:3]...)
	c.add("--roles", "gateway")
	c.add("--roles", "gateway")
	var st struct{ Members []struct{ Number int } }
	if err := c.nodes[6].ask("/v1/status", &st); err != nil || len(st.Members) != 5 || st.Members[4].Number != 5 {
		t.Fatalf("the numbers are not reused: %+v, %v", st, err)
	}
	killed.start()
	d.resumeNode(paused)
	awaitMembers(t, c.nodes...)
	for _, s := range c.nodes[3:] {
		attaches(s)
		s.waitReady()
		s.client(alice).send(t, "bob", "back")
	}
	c.nodes[0].ctl("node", "remove", "--force", paused.nodeID())
	select {
	case <-paused.ended:
	case <-time.After(waitTimeout):
		t.Error("a gateway that the operator removed keeps running")
	}
}
