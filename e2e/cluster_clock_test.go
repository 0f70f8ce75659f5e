//go:build e2e && linux && amd64

package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// A node whose wall clock is wrong gives up every leadership that another node can take, until the
// clock is corrected.
func TestClusterLeadsByRightClocks(t *testing.T) {
	c, clocks := &cluster{t: t}, []*wallClock{}
	for range 3 {
		clock := &wallClock{t: t}
		clocks = append(clocks, clock)
		c.begin = clock.start
		c.add()
	}
	c.awaitReplicated()
	leads := func(node int) (n int) {
		st, _, err := c.nodes[0].status()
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
		eventually(t, what, func() error {
			if n := leads(2); !is(n) {
				return fmt.Errorf("node 2 leads %d groups", n)
			}
			return nil
		})
		t.Logf("%s after %v", what, time.Since(began).Round(time.Millisecond))
	}
	until("node 2 leads its share", func(n int) bool { return n > 10 })
	for _, by := range []time.Duration{24 * time.Hour, -2 * time.Hour} {
		clocks[1].set(by)
		until(fmt.Sprintf("set by %v it leads nothing", by), func(n int) bool { return n == 0 })
		clocks[1].set(0)
		until("set back it leads its share", func(n int) bool { return n > 10 })
	}
}

// A node returns with a view in which history is off, and a clock by which all history is too old.
// The clock is too little ahead for the node's own check. All shards keep old and new messages.
func TestClusterKeepsHistoryDespiteOneNode(t *testing.T) {
	c, clock := &cluster{t: t}, &wallClock{t: t}
	first := c.add("--shards", "6")
	c.add()
	c.begin = clock.start
	odd := c.add()
	c.awaitReplicated()
	peers := strings.Fields("bob carol dave erin frank grace heidi ivan")
	tokens := c.people(1, append(peers, "alice")...)
	clock.set(50 * time.Minute)
	odd.stop()
	first.set("history", "10m")
	alice := first.groupDevice(t, tokens["alice/1"])
	say := func(text string) {
		for _, peer := range peers {
			body := compact(map[string]any{"id": newID(), "to": map[string]string{"user": peer}, "payload": []byte(text)})
			eventually(t, "the message is sent", func() error { return alice.try("POST /v1/messages", body, nil) })
		}
	}
	say("old")
	alice.refused("failed_precondition", "GET /v1/conversations/bob/messages", "") // node 3 could return without the setting
	odd.restart()
	first.awaitStatus("its clock is 50 minutes ahead")
	eventually(t, "history is on", func() error { return alice.try("GET /v1/conversations/bob/messages", "", nil) })
	odd.ctlFails("clock is in doubt", "setting", "set", "history", "9m", "--yes")
	say("new")
	for _, peer := range peers {
		alice.expectKept(peer, "old", "new")
		first.groupDevice(t, tokens[peer+"/1"]).expectKept("alice", "old", "new")
	}
}

// absentUsers have two devices each, and messages that wait for them.
type absentUsers struct {
	t      *testing.T
	tokens map[string]string
	sent   map[string][]string // ids by user
}

func newAbsentUsers(s *server) *absentUsers {
	a := &absentUsers{t: s.t, sent: map[string][]string{}}
	users := strings.Fields("bob carol dave erin frank grace heidi ivan judy kim leo mike")
	for _, user := range users {
		a.sent[user] = nil
	}
	a.tokens = s.people(2, append(users, "alice")...)
	return a
}

// send gives each a message through a node, and checks its date.
func (a *absentUsers) send(through *server) {
	a.t.Helper()
	alice := through.groupDevice(a.t, a.tokens["alice/1"])
	for user := range a.sent {
		id := newID()
		var sent struct {
			Time uint64 `json:"time,string"`
		}
		body := compact(map[string]any{"id": id, "to": map[string]string{"user": user}, "payload": []byte("hello")})
		eventually(a.t, "the message is sent", func() error { return alice.try("POST /v1/messages", body, &sent) })
		if dated := time.UnixMilli(int64(sent.Time >> 16)); time.Since(dated).Abs() > 2*time.Minute {
			a.t.Errorf("the message to %s is dated %v", user, dated)
		}
		a.sent[user] = append(a.sent[user], id)
	}
}

// expectNothingLost checks that every device is still linked, and gets all its messages.
func (a *absentUsers) expectNothingLost(through *server) {
	a.t.Helper()
	for user, want := range a.sent {
		for _, device := range []string{"/1", "/2"} {
			if got, _ := waiting(a.t, through.groupDevice(a.t, a.tokens[user+device]).rest); !slices.Equal(got, want) {
				a.t.Errorf("%s%s gets %v, not %v", user, device, got, want)
			}
		}
	}
}

// By the clock of a node that joins, every message and device is ten days overdue. It first has one
// other node to compare with, and then two.
func TestClusterOutvotesAJoiningClock(t *testing.T) {
	c, clock := &cluster{t: t}, &wallClock{t: t, offset: 40 * 24 * time.Hour}
	first := c.add("--shards", "6")
	users := newAbsentUsers(first)
	users.send(first)

	c.begin = clock.start
	odd := c.add()
	first.awaitStatus("its clock is 40 days ahead of that of node 1, and no time has a majority")
	users.send(odd)

	c.begin = nil
	c.add()
	c.awaitReplicated()
	first.awaitStatus("its clock is 40 days ahead of that of most data nodes")
	first.ctlFails("Correct its clock", "status", "--check")
	eventually(t, "node 2 leads nothing", func() error {
		st, text, err := first.status()
		if err != nil || slices.ContainsFunc(st.Groups, func(g groupStatus) bool { return g.Leader == 0 || g.Leader == 2 }) {
			return fmt.Errorf("%s (%w)", text, err)
		}
		return nil
	})
	users.send(odd)
	users.expectNothingLost(odd)
	if !strings.Contains(odd.logged(), "its clock is 40 days ahead") {
		t.Error("its log does not name the clock")
	}

	clock.set(0)
	first.ctl("status", "--check", "--wait", "1m")
	users.send(odd)
	users.expectNothingLost(first)
}

// All nodes start with clocks that agree, and are 40 days ahead. They delete once an operator confirms that.
func TestClusterWaitsAfterALeap(t *testing.T) {
	c, clocks := &cluster{t: t}, []*wallClock{{t: t}, {t: t}, {t: t}}
	for _, clock := range clocks {
		c.begin = clock.start
		c.add("--shards", "6", "--token-life", "100d")
	}
	c.awaitReplicated()
	first := c.nodes[0]
	users := newAbsentUsers(first)
	users.send(first)

	for i, s := range c.nodes {
		s.stop()
		clocks[i].offset = 40 * 24 * time.Hour
	}
	for _, s := range c.nodes {
		s.start()
	}
	c.awaitReplicated()
	first.awaitStatus("expiry is 40 days behind the clock")
	users.expectNothingLost(first)
	users.expectTTLByTheClock(first)

	bob := first.groupDevice(t, users.tokens["bob/1"]).rest
	first.ctl("clock", "accept", "--yes")
	first.ctl("status", "--check", "--wait", "1m")
	eventually(t, "bob's message has expired", func() error {
		if got, _ := waiting(t, bob); len(got) > 0 {
			return fmt.Errorf("bob gets %v", got)
		}
		return nil
	})
}

// One node's low limits delete nothing, also while the others are down in turn. They hold once
// every node has them.
func TestClusterObeysTheLongestLimits(t *testing.T) {
	c, backups := &cluster{t: t}, t.TempDir()
	low := []string{"--time-to-live", "1ms", "--backup-keep", "1"}
	schedule := []string{"--shards", "6", "--backup-to", backups, "--backup-every", "1s"}
	first := c.add(slices.Concat(schedule, []string{"--backup-keep", "1000"})...)
	c.add(slices.Concat(schedule, []string{"--backup-keep", "1000"})...)
	odd := c.add(slices.Concat(schedule, low)...)
	c.awaitReplicated()
	c.people(1, "placed")
	users := newAbsentUsers(first)
	users.send(odd)
	first.awaitStatus("time-to-live is 720h0m0s, not its own 1ms; backup-keep is 1000, not its own 1")
	first.ctl("status", "--check", "--wait", "1m")
	users.expectNothingLost(first)

	countBackups := func(what string, is func(n int) bool) {
		t.Helper()
		eventually(t, what, func() error {
			if found, err := filepath.Glob(filepath.Join(backups, "*", "manifest.json")); err != nil || !is(len(found)) {
				return fmt.Errorf("there are %d (%w)", len(found), err)
			}
			return nil
		})
	}
	c.nodes[1].stop()
	c.nodes[1].args = append(c.nodes[1].args, low...)
	c.nodes[1].restart()
	c.awaitReplicated()
	first.stop()
	eventually(t, "a node with low limits makes two backups", func() error {
		if made := strings.Count(odd.logged()+c.nodes[1].logged(), "the scheduled backup is stored"); made < 2 {
			return fmt.Errorf("they have made %d", made)
		}
		return nil
	})
	countBackups("older backups stay", func(n int) bool { return n > 2 })
	users.send(odd)
	users.expectNothingLost(odd)

	first.args = append(first.args, low...)
	first.restart()
	countBackups("one backup is left", func(n int) bool { return n == 1 })
}
