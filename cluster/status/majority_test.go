package status

import (
	"errors"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/shard"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// swapping returns two Raft groups in which d replaces c. In nodes, upper case means unreachable.
// Node a leads if withLeader is set, and otherwise only followers report.
func swapping(nodes string, withLeader bool) (*control.View, Reports) {
	v, reports := clusterOf(nodes, 1, 2, 4)
	peers := []shard.Peer{{Node: "a"}, {Node: "b"}, {Node: "c", Outgoing: true}, {Node: "d", Incoming: true}}
	for i := range peers {
		peers[i].Active, peers[i].Match = reports[peers[i].Node] != nil, 100
	}
	for node, r := range reports {
		r.Holds = []uint32{0, 1}
		for _, group := range r.GetHolds() {
			st := shard.Status{Group: group, Term: 1, Applied: 100, Replicas: peers}
			if node == "a" && withLeader {
				r.Leads = append(r.Leads, groupLedBy(node, st))
			} else {
				r.Follows = append(r.Follows, configurationOf(st))
			}
		}
	}
	return v, reports
}

// During a swap, a and b are a majority of both lists, although they are only half of the voters.
func TestStatusCountsBothLists(t *testing.T) {
	for nodes, works := range map[string]bool{"abcd": true, "abCD": true, "aBcd": true, "aBCd": false, "aBcD": false} {
		if s := Of(swapping(nodes, true)); hasLeader(s, s.Groups[1]) != works {
			t.Errorf("%s: %s", nodes, s.Summary())
		}
		if s := Of(swapping(nodes, false)); (s.Groups[1].Majority == "") != works {
			t.Errorf("%s without a leader: the majority is %q", nodes, s.Groups[1].Majority)
		}
	}
}

// The status, a drain and a removal must agree on the nodes that a swap cannot do without.
func TestNodesThatASwapNeeds(t *testing.T) {
	for nodes, needed := range map[string]string{"abcd": "", "abCd": "ab", "abcD": "ab", "abCD": "ab", "aBcd": "acd"} {
		v, reports := swapping(nodes, true)
		s := Of(v, reports)
		for i, m := range v.Members {
			if reports[m.Node] == nil {
				continue
			}
			want := strings.Contains(needed, m.Node)
			if got := s.Members[i].Loss; strings.HasPrefix(got, "nothing") == want {
				t.Errorf("%s: the loss of %s: %s", nodes, m.Node, got)
			}
			if got := s.DependOn(m.Number); (got > 0) != want {
				t.Errorf("%s: %d groups hold up a drain of %s", nodes, got, m.Node)
			}
			if got := reports.VoteWarning(v, m); (got != "") != want {
				t.Errorf("%s: the removal of %s warns %q", nodes, m.Node, got)
			}
		}
	}
}

// The dead node c may be removed by force, unless its disk is one way back to a majority.
func TestForcedRemovalDuringASwap(t *testing.T) {
	for nodes, safe := range map[string]bool{"abCD": true, "aBCd": false} {
		for _, withLeader := range []bool{true, false} {
			v, reports := swapping(nodes, withLeader)
			if err := reports.CheckRemoval(v, v.Members[2], true); errors.Is(err, ErrUnsafeRemoval) == safe {
				t.Errorf("%s, with a leader %v: %v", nodes, withLeader, err)
			}
		}
	}
}

// A group that grows from one voter to three stops without its first voter, until the swap has ended.
func TestGrowingGroupIsNotYetRedundant(t *testing.T) {
	v, reports := clusterOf("abc", 1, 2, 3)
	growing := led(1, 1, "abc")
	growing.Replicas[1].Incoming, growing.Replicas[2].Incoming = true, true
	reports["a"].Leads = []*controlpb.RaftGroup{led(0, 1, "abc"), growing}

	s := Of(v, reports)
	if s.FullyReplicated || !s.Groups[0].Redundant() || s.Groups[1].Redundant() || !strings.HasPrefix(s.Members[0].Loss, "1 Raft group would stop") {
		t.Errorf("got %+v", s)
	}
}
