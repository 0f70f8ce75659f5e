//go:build e2e && linux && amd64

package e2e

import (
	"fmt"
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
// The clock is too little ahead for the node's own check. Its shards keep old and new messages.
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
	eventually(t, "node 3 leads a shard, and is named", func() error {
		st, text, err := first.status()
		if !strings.Contains(text, "its clock is ahead") || !slices.ContainsFunc(st.Groups[1:], func(g groupStatus) bool { return g.Leader == 3 }) {
			return fmt.Errorf("%s (%w)", text, err)
		}
		return nil
	})
	odd.ctlFails("clock is in doubt", "setting", "set", "history", "9m", "--yes")
	say("new")
	for _, peer := range peers {
		alice.expectKept(peer, "old", "new")
		first.groupDevice(t, tokens[peer+"/1"]).expectKept("alice", "old", "new")
	}
}
