//go:build linux && amd64

package failover

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A node whose wall clock is wrong gives up every leadership that another node can take, until the
// clock is corrected.
func TestClusterLeadsByRightClocks(t *testing.T) {
	c, clocks := &harness.Cluster{T: t}, []*harness.WallClock{}
	for range 3 {
		clock := &harness.WallClock{T: t}
		clocks = append(clocks, clock)
		c.Begin = clock.Start
		c.Add()
	}
	c.AwaitReplicated()
	leads := func(node int) (n int) {
		st, _, err := c.Nodes[0].Status()
		if err != nil {
			t.Log(err)
			return -1
		}
		for _, g := range st.Groups {
			if g.Leader == node {
				n++
			}
		}
		return n
	}
	until := func(what string, is func(n int) bool) {
		t.Helper()
		began := time.Now()
		harness.Eventually(t, what, func() error {
			if n := leads(2); !is(n) {
				return fmt.Errorf("node 2 leads %d groups", n)
			}
			return nil
		})
		t.Logf("%s after %v", what, time.Since(began).Round(time.Millisecond))
	}
	until("node 2 leads its share", func(n int) bool { return n > 10 })
	for _, by := range []time.Duration{24 * time.Hour, -2 * time.Hour} {
		clocks[1].Set(by)
		until(fmt.Sprintf("set by %v it leads nothing", by), func(n int) bool { return n == 0 })
		clocks[1].Set(0)
		until("set back it leads its share", func(n int) bool { return n > 10 })
	}
}

// A node restarts with an outdated cluster view in which history is off. By its clock all history has expired, but the
// clock's error is too small for the node's own check to detect. All shards must keep old and new messages.
func TestClusterKeepsHistoryDespiteOneNode(t *testing.T) {
	c, clock := &harness.Cluster{T: t}, &harness.WallClock{T: t}
	first := c.Add("--shards", "6")
	c.Add()
	c.Begin = clock.Start
	odd := c.Add()
	c.AwaitReplicated()
	peers := strings.Fields("bob carol dave erin frank grace heidi ivan")
	tokens := c.People(1, append(peers, "alice")...)
	clock.Set(50 * time.Minute)
	odd.Stop()
	first.Set("history", "10m")
	alice := first.GroupDevice(t, tokens["alice/1"])
	say := func(text string) {
		for _, peer := range peers {
			body := harness.JSON(map[string]any{"id": harness.NewID(), "to": map[string]string{"user": peer}, "payload": []byte(text)})
			harness.Eventually(t, "the message is sent", func() error { return alice.Try("POST /v1/messages", body, nil) })
		}
	}
	say("old")
	alice.Refused("failed_precondition", "GET /v1/conversations/bob/messages", "") // node 3 could return without the setting
	odd.Restart()
	first.AwaitStatus("its clock is 50 minutes ahead")
	harness.Eventually(t, "history is on", func() error { return alice.Try("GET /v1/conversations/bob/messages", "", nil) })
	odd.CtlFails("clock is not trusted", "setting", "set", "history", "9m", "--yes")
	say("new")
	for _, peer := range peers {
		alice.ExpectKept(peer, "old", "new")
		first.GroupDevice(t, tokens[peer+"/1"]).ExpectKept("alice", "old", "new")
	}
}

// A node joins with its clock 40 days ahead. By that clock, every message and device expired ten days ago. The node can
// first compare its clock with one other node, and later with two.
func TestClusterOutvotesAJoiningClock(t *testing.T) {
	c, clock := &harness.Cluster{T: t}, &harness.WallClock{T: t, Offset: 40 * 24 * time.Hour}
	first := c.Add("--shards", "6")
	users := harness.NewAbsentUsers(first)
	users.Send(first)

	c.Begin = clock.Start
	odd := c.Add()
	first.AwaitStatus("its clock is 40 days ahead of that of node 1, and no majority of nodes agrees on the time")
	users.Send(odd)

	c.Begin = nil
	c.Add()
	c.AwaitReplicated()
	first.AwaitStatus("its clock is 40 days ahead of that of most data nodes")
	first.CtlFails("Correct its clock", "status", "--check")
	harness.Eventually(t, "node 2 leads nothing", func() error {
		st, text, err := first.Status()
		if err != nil || slices.ContainsFunc(st.Groups, func(g harness.GroupStatus) bool { return g.Leader == 0 || g.Leader == 2 }) {
			return fmt.Errorf("%s (%w)", text, err)
		}
		return nil
	})
	users.Send(odd)
	users.ExpectNothingLost(odd)
	if !strings.Contains(odd.Logged(), "its clock is 40 days ahead") {
		t.Error("its log does not name the clock")
	}

	clock.Set(0)
	first.Ctl("status", "--check", "--wait", "1m")
	users.Send(odd)
	users.ExpectNothingLost(first)
}

// All nodes restart with their clocks 40 days ahead. They delete expired data only after an operator confirms the time.
func TestClusterWaitsAfterALeap(t *testing.T) {
	c, clocks := &harness.Cluster{T: t}, []*harness.WallClock{{T: t}, {T: t}, {T: t}}
	for _, clock := range clocks {
		c.Begin = clock.Start
		c.Add("--shards", "6", "--token-life", "100d")
	}
	c.AwaitReplicated()
	first := c.Nodes[0]
	users := harness.NewAbsentUsers(first)
	users.Send(first)

	for i, s := range c.Nodes {
		s.Stop()
		clocks[i].Offset = 40 * 24 * time.Hour
	}
	for _, s := range c.Nodes {
		s.Start()
	}
	c.AwaitReplicated()
	first.AwaitStatus("expiry is 40 days behind the clock")
	users.ExpectNothingLost(first)
	users.ExpectTTLByTheClock(first)

	bob := first.GroupDevice(t, users.Tokens["bob/1"]).REST
	first.Ctl("clock", "accept", "--yes")
	first.Ctl("status", "--check", "--wait", "1m")
	harness.Eventually(t, "bob's message has expired", func() error {
		if got, _ := harness.WaitingIDs(t, bob); len(got) > 0 {
			return fmt.Errorf("bob gets %v", got)
		}
		return nil
	})
}

// Short retention limits on one node delete nothing, even while the other nodes are down in turn. The limits apply once
// every node has them.
func TestClusterObeysTheLongestLimits(t *testing.T) {
	c, backups := &harness.Cluster{T: t}, t.TempDir()
	low := []string{"--time-to-live", "1ms", "--backup-keep", "1"}
	schedule := []string{"--shards", "6", "--backup-to", backups, "--backup-every", "1s"}
	first := c.Add(slices.Concat(schedule, []string{"--backup-keep", "1000"})...)
	c.Add(slices.Concat(schedule, []string{"--backup-keep", "1000"})...)
	odd := c.Add(slices.Concat(schedule, low)...)
	c.AwaitReplicated()
	c.People(1, "placed")
	users := harness.NewAbsentUsers(first)
	users.Send(odd)
	first.AwaitStatus("time-to-live is 720h0m0s, not its own 1ms; backup-keep is 1000, not its own 1")
	first.Ctl("status", "--check", "--wait", "1m")
	users.ExpectNothingLost(first)

	countBackups := func(what string, is func(n int) bool) {
		t.Helper()
		harness.Eventually(t, what, func() error {
			if found, err := filepath.Glob(filepath.Join(backups, "*", "manifest.json")); err != nil || !is(len(found)) {
				return fmt.Errorf("there are %d (%w)", len(found), err)
			}
			return nil
		})
	}
	c.Nodes[1].Stop()
	c.Nodes[1].Args = append(c.Nodes[1].Args, low...)
	c.Nodes[1].Restart()
	c.AwaitReplicated()
	first.Stop()
	harness.Eventually(t, "a node with low limits makes two backups", func() error {
		if made := strings.Count(odd.Logged()+c.Nodes[1].Logged(), "the scheduled backup is stored"); made < 2 {
			return fmt.Errorf("they have made %d", made)
		}
		return nil
	})
	countBackups("older backups stay", func(n int) bool { return n > 2 })
	users.Send(odd)
	users.ExpectNothingLost(odd)

	first.Args = append(first.Args, low...)
	first.Restart()
	countBackups("one backup is left", func(n int) bool { return n == 1 })
}
