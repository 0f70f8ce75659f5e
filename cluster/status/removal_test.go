package status

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// clusterOf returns two Raft groups on the same nodes. Each letter is a node, and upper
// case means unreachable.
func clusterOf(nodes string, holders ...uint16) (*control.View, Reports) {
	v, reports := viewOf(strings.ToLower(nodes), holders, holders), Reports{}
	for i, m := range v.Members {
		if m.Node != nodes[i:i+1] {
			continue
		}
		reports[m.Node] = &controlpb.Report{}
		if slices.Contains(holders, m.Number) {
			reports[m.Node].Holds = []uint32{0, 1}
		}
	}
	return v, reports
}

// Each case removes node 1.
func TestCheckRemoval(t *testing.T) {
	three := []uint16{1, 2, 3}
	state := func(i int, s control.MemberState) func(*control.View) {
		return func(v *control.View) { v.Members[i].State = s }
	}
	gateways := func(members ...int) func(*control.View) {
		return func(v *control.View) {
			for _, i := range members {
				v.Members[i].Roles = []string{control.RoleData, control.RoleGateway}
			}
		}
	}
	const majority, clients = "no majority", "serves clients"
	for _, c := range []struct {
		name, nodes     string
		holders         []uint16
		change          func(*control.View)
		refusal, forced string
	}{
		{"all are alive", "abc", three, nil, "", ""},
		{"another is dead", "abC", three, nil, majority, majority},
		{"another is lost", "abC", three, state(2, control.Lost), majority, majority},
		{"the dead one", "Abc", three, nil, "", ""},
		{"another is dead, with a spare", "abCd", three, nil, "", ""},
		{"the spare is dead too", "abCD", three, nil, majority, majority},
		{"the spare is still joining", "abCd", three, state(3, control.Joining), majority, majority},
		{"the spare is leaving", "abCd", three, state(3, control.Leaving), majority, majority},
		{"it is leaving already", "abC", three, state(0, control.Leaving), "", majority},
		{"one of two dead replicas", "ABcde", three, nil, "", majority},
		{"the only copy would move to a dead node", "aB", []uint16{1}, nil, majority, majority},
		{"the last node, which the meta group refuses", "a", []uint16{1}, nil, "", ""},
		{"the last gateway", "abcd", three, gateways(0), clients, clients},
		{"the last reachable gateway", "abcdE", three, gateways(0, 4), clients, clients},
		{"one of two gateways", "abcd", three, gateways(0, 1), "", ""},
	} {
		v, reports := clusterOf(c.nodes, c.holders...)
		if c.change != nil {
			c.change(v)
		}
		for force, want := range map[bool]string{false: c.refusal, true: c.forced} {
			err := reports.CheckRemoval(v, v.Members[0], force)
			if errors.Is(err, ErrUnsafeRemoval) != (want != "") || err != nil && (want == "" || !strings.Contains(err.Error(), want)) {
				t.Errorf("%s, force %v: got %v, want %q", c.name, force, err, want)
			}
		}
	}
}

// A node that is removed by force keeps voting, so the operator must not stop it early.
func TestVoteWarning(t *testing.T) {
	for nodes, want := range map[string]bool{"abCde": true, "abcDe": false, "Abcde": false} {
		v, reports := clusterOf(nodes, 1, 2, 3)
		if got := reports.VoteWarning(v, v.Members[0]); (got != "") != want {
			t.Errorf("%s: %q", nodes, got)
		}
	}
}

// A node that has just died is not ready, although the leaders still count on it.
func TestDeadNodeIsNotReady(t *testing.T) {
	v, reports := clusterOf("abC", 1, 2, 3)
	reports["a"].Leads = []*controlpb.RaftGroup{led(0, 1, "abc"), led(1, 1, "abc")}
	s := Of(v, reports)
	if s.FullyReplicated || s.Members[1].State != "ready" || s.Members[2].State != Unreachable || !strings.Contains(s.Members[0].Loss, "would stop") {
		t.Errorf("got %+v", s)
	}
	if s := Of(clusterOf("aBC", 1, 2, 3)); s.Members[0].Groups != 2 {
		t.Errorf("without leaders, the survivor holds %d groups", s.Members[0].Groups)
	}
}

// While a dead node is being removed, the summary must not advise the operator to remove that node.
func TestSummaryDuringTheRemovalOfADeadNode(t *testing.T) {
	v, reports := clusterOf("Abc", 1, 2, 3)
	if got := Of(v, reports).Summary(); !strings.Contains(got, "node remove 1") {
		t.Errorf("before the removal: %s", got)
	}

	v.Members[0].State = control.Leaving
	if got := Of(v, reports).Summary(); strings.Contains(got, "node remove") || !strings.Contains(got, "is being removed") {
		t.Errorf("during the removal: %s", got)
	}
}
