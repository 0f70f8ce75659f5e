package status

import (
	"errors"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// stoppedMove returns a shard that release 0.7 can leave behind. Its voters are a and b, and b is lost.
// c has returned with an old configuration, and d is a learner. So three nodes hold it, and only one of them votes.
func stoppedMove() (*control.View, Reports) {
	v := viewOf("abcd", []uint16{1, 3, 4}, []uint16{1, 3, 4})
	holder := func(applied uint64, voters ...string) *controlpb.Report {
		return &controlpb.Report{Holds: []uint32{0, 1}, Follows: []*controlpb.Configuration{{Group: 1, Applied: applied, Voters: voters}}}
	}
	reports := Reports{"a": holder(90, "a", "b"), "c": holder(50, "a", "b", "c"), "d": holder(90, "a", "b")}
	reports["a"].Leads = []*controlpb.RaftGroup{led(0, 1, "acd")}
	return v, reports
}

// Both voters are needed to end the outage, and a node that was removed by force cannot start again.
func TestForcedRemovalOfANeededVoterAsks(t *testing.T) {
	v, reports := stoppedMove()
	for _, m := range v.Members[:2] {
		if err := reports.CheckRemoval(v, m, true); !errors.Is(err, ErrUnsafeRemoval) {
			t.Errorf("node %s: %v", m.Node, err)
		}
	}
}

// The status must not advise to remove the node that a shard waits for, nor to wait when no node can return.
func TestSummaryNamesRecover(t *testing.T) {
	v, reports := stoppedMove()
	if got := Of(v, reports).Summary(); !strings.Contains(got, "(peer b). Start it. If it is permanently lost, only `rookery recover`") {
		t.Errorf("with an unreachable voter: %s", got)
	}

	reports["b"] = &controlpb.Report{Holds: []uint32{1}}
	if got := Of(v, reports).Summary(); !strings.HasPrefix(got, "UNAVAILABLE") || strings.Contains(got, "recover") {
		t.Errorf("during an election: %s", got)
	}

	delete(reports, "b")
	v.Members = append(v.Members[:1], v.Members[2:]...)
	if s := Of(v, reports); s.Groups[1].Majority != MajorityRemoved || !strings.Contains(s.Summary(), "is still running, only `rookery recover`") {
		t.Errorf("with a removed voter: %s", s.Summary())
	}
}
