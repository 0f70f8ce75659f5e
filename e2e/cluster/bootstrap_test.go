//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// startExpecting starts n empty nodes that expect three, and does not wait for them.
func startExpecting(t *testing.T, n int, more ...string) *harness.Cluster {
	c := &harness.Cluster{T: t}
	for range n {
		c.Seeds = append(c.Seeds, harness.FreeAddress(t))
	}
	for _, gossip := range c.Seeds {
		s := harness.NewServer(t, append([]string{"--gossip", gossip, "--join", strings.Join(c.Seeds, ","), "--bootstrap-expect", "3", "--shards", "4"}, more...)...)
		s.Start()
		c.Nodes = append(c.Nodes, s)
	}
	return c
}

// Nodes that are killed at random during their election still form one cluster.
func TestClusterBootstrapWithCrashes(t *testing.T) {
	t.Parallel()
	rng, rounds := rand.New(rand.NewPCG(seedtest.Seed(t), 7)), 1
	if harness.Torture {
		rounds = 12
	}
	for round := range rounds {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			c := startExpecting(t, 3+rng.IntN(3))
			for range 10 {
				<-time.After(time.Duration(rng.IntN(600)) * time.Millisecond)
				s := c.Nodes[rng.IntN(len(c.Nodes))]
				s.Kill()
				s.Start()
			}
			harness.AwaitMembers(t, c.Nodes...)
		})
	}
}

// The node that created the cluster loses its volume while the others are down. It must
// wait for them, and then take its former member's place.
func TestClusterReplacesWipedNode(t *testing.T) {
	t.Parallel()
	c := startExpecting(t, 3)
	harness.AwaitMembers(t, c.Nodes...)
	alice := c.People(1, "alice", "bob")["alice/1"]
	creator := c.Nodes[slices.IndexFunc(c.Nodes, func(s *harness.Server) bool { return strings.Contains(s.Logged(), "was elected") })]
	creator.Client(alice).Send(t, "bob", "before")
	for _, s := range c.Nodes {
		s.Kill()
	}
	if err := os.RemoveAll(creator.Flag("--data")); err != nil {
		t.Fatal(err)
	}
	creator.Start()
	harness.Eventually(t, "the wiped node logs why it waits", func() error {
		if log := creator.Logged(); !strings.Contains(log[strings.LastIndex(log, "==== start"):], "join addresses must answer") {
			return errors.New("not yet")
		}
		return nil
	})
	for _, s := range c.Nodes {
		if s != creator {
			s.Start()
		}
	}
	harness.AwaitMembers(t, c.Nodes...)
	c.People(1, "carol") // waits until leadership stops moving
	if sent := creator.Client(alice).Send(t, "bob", "after"); sent.Order != 2 {
		t.Errorf("the conversation did not continue: %+v", sent)
	}
}

// Dead gateways are removed. One that restarts and one that was only paused both serve again,
// although new gateways have taken their numbers.
func TestClusterRemovesDeadGateways(t *testing.T) {
	t.Parallel()
	c := startExpecting(t, 3, "--remove-gateways-after", "1s")
	harness.AwaitMembers(t, c.Nodes...)
	killed, paused := c.Add("--roles", "gateway"), c.Add("--roles", "gateway")
	alice := c.People(1, "alice", "bob")["alice/1"]
	d := &traffic.Director{T: t}
	attaches := func(s *harness.Server) {
		harness.Eventually(t, "a session attaches", func() error { _, _, err := s.Hello(alice); return err })
	}
	attaches(paused) // under its old number
	killed.Kill()
	d.PauseNode(paused)
	harness.AwaitMembers(t, c.Nodes[:3]...)
	c.Add("--roles", "gateway")
	c.Add("--roles", "gateway")
	var st struct{ Members []struct{ Number int } }
	if err := c.Nodes[6].Ask("/v1/status", &st); err != nil || len(st.Members) != 5 || st.Members[4].Number != 5 {
		t.Fatalf("the numbers are not reused: %+v, %v", st, err)
	}
	killed.Start()
	d.ResumeNode(paused)
	harness.AwaitMembers(t, c.Nodes...)
	for _, s := range c.Nodes[3:] {
		attaches(s)
		s.WaitReady()
		s.Client(alice).Send(t, "bob", "back")
	}
	c.Nodes[0].Ctl("node", "remove", "--force", paused.NodeID())
	select {
	case <-paused.Ended:
	case <-time.After(harness.WaitTimeout):
		t.Error("a gateway that the operator removed keeps running")
	}
}
