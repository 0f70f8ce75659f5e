package balance

import (
	"slices"
	"strings"
	"testing"
)

// The ready replica with the lowest handicap leads. Among equals the wanted order holds.
func TestHandicaps(t *testing.T) {
	type handicaps = map[string]Handicap
	for _, c := range []struct {
		name, wanted, down string
		handicaps          handicaps
		successor          string // of the leader a
	}{
		{"no handicap", "cab", "", nil, "c"},
		{"the first is degraded", "cba", "", handicaps{"c": Degraded}, "b"},
		{"all are degraded", "abc", "", handicaps{"a": Degraded, "b": Degraded, "c": Degraded}, ""},
		{"a failover needs no second change", "bca", "b", nil, ""},
		{"a standby does not wait for the first", "bac", "b", handicaps{"a": Standby}, "c"},
		{"a standby relieves degraded nodes", "abc", "", handicaps{"a": Degraded, "b": Degraded, "c": Standby}, "c"},
		{"a standby bridges a broken link", "abc", "b", handicaps{"a": BrokenLink, "c": Standby}, "c"},
		{"a move does not delay that", "adc", "", handicaps{"a": BrokenLink}, "c"},
	} {
		g := RaftGroup{Self: 1, Last: 1}
		for i, node := range []string{"a", "b", "c"} {
			g.Replicas = append(g.Replicas, Replica{ID: uint64(i + 1), Node: node, Active: node != c.down, Match: 1})
		}
		wanted := strings.Split(c.wanted, "")
		got := NextWithHandicaps(g, wanted, func(string) bool { return true }, func(node string) Handicap { return c.handicaps[node] })
		if got.Node != c.successor || c.successor != "" && got.Kind != Transfer {
			t.Errorf("%s: %v %q, want the successor %q", c.name, got.Kind, got.Node, c.successor)
		}
		if !slices.Equal(wanted, strings.Split(c.wanted, "")) {
			t.Errorf("%s: the caller's order is now %v", c.name, wanted)
		}
	}
}

// The groups of a standby go to both other nodes.
func TestLeaderOrderSpreads(t *testing.T) {
	handicap := func(node string) Handicap { return map[string]Handicap{"c": Standby}[node] }
	for group, want := range []string{"abc", "bac"} {
		if got := LeaderOrder(uint32(group), []string{"c", "a", "b"}, handicap); strings.Join(got, "") != want {
			t.Errorf("group %d: %v, want %s", group, got, want)
		}
	}
}
