package status

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// A sick node may be unable to answer, and causes problems on other nodes. The summary must still
// identify the sick node, and not report it as unreachable.
func TestSummaryNamesASickNode(t *testing.T) {
	v := viewOf("abc", []uint16{1, 2, 3}, []uint16{1, 2, 3})
	v.Members[0].Roles = []string{control.RoleData, control.RoleGateway}
	sick := []*controlpb.SickMember{{Number: 3, Problem: &controlpb.Problem{Kind: "sick-network", Cause: "it is sick", Next: "Check it."}}}
	reports := Reports{"a": {Leads: []*controlpb.RaftGroup{led(0, 1, "abc"), led(1, 1, "abc")}, Sick: sick}, "b": {Sick: sick}}
	reports["a"].Problems = []*controlpb.Problem{{Kind: "overload", Cause: "an effect"}}
	if s := Of(v, reports); s.Summary() != "DEGRADED: node 3: it is sick. Check it." || len(s.Problems()) != 2 {
		t.Errorf("%q, with the problems %q", s.Summary(), s.Problems())
	}

	sick[0].Recovering, reports["a"].Problems, reports["c"] = true, nil, &controlpb.Report{}
	if s := Of(v, reports); !strings.HasPrefix(s.Summary(), "OK") || len(s.Warnings()) != 1 {
		t.Errorf("while it recovers: %q, with the warnings %q", s.Summary(), s.Warnings())
	}
}
