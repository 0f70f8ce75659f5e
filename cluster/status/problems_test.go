package status

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Three replicas of everything are not enough for OK.
func TestSummaryOfAReplicatedCluster(t *testing.T) {
	has := func(node string, p *controlpb.Problem) func(*control.View, Reports) {
		return func(_ *control.View, r Reports) { r[node].Problems = append(r[node].Problems, p) }
	}
	for want, change := range map[string]func(*control.View, Reports){
		"OK: ": func(v *control.View, _ Reports) { v.Members[0].Zone, v.Members[3].Zone = "second", "only a gateway" },
		"DEGRADED: node 2: its disk is full. Free it.": func(v *control.View, r Reports) {
			has("a", &controlpb.Problem{Kind: NotReady, Cause: "an effect"})(v, r)
			has("b", &controlpb.Problem{Cause: "its disk is full", Next: "Free it."})(v, r)
		},
		"UNAVAILABLE: no node serves clients. On node 4: it is drained": has("d", &controlpb.Problem{Cause: "it is drained", NotServing: true}),
		"UNAVAILABLE: no node serves clients. 1 of 4 nodes is":          func(_ *control.View, r Reports) { delete(r, "d") },
		"UNAVAILABLE: no node serves clients. Add a node":               func(v *control.View, _ Reports) { v.Members = v.Members[:3] },
		"DEGRADED: node 3: its removal has not finished":                func(v *control.View, _ Reports) { v.Members[2].State = control.Leaving },
		"DEGRADED: node 4: it is still joining":                         func(v *control.View, _ Reports) { v.Members[3].State = control.Joining },
		`DEGRADED: zone "west": it has too few nodes (1 ready), so the loss of another zone could stop 2 Raft groups.`: func(v *control.View, _ Reports) {
			v.Members[3].Zone, v.Members[3].Roles = "west", []string{control.RoleData, control.RoleGateway}
		},
		"DEGRADED: all data has three replicas, but 1 of 4": func(v *control.View, r Reports) {
			v.Members[0].Roles = []string{control.RoleData, control.RoleGateway}
			delete(r, "d")
		},
		"DEGRADED: all data has three replicas, but 1 of 4 nodes is unreachable (node 4), and node 1 has its address": func(v *control.View, r Reports) {
			v.Members[0].Roles = []string{control.RoleData, control.RoleGateway}
			v.Members[0].Peer, v.Members[3].Peer = "10.0.0.1:7947", "10.0.0.1:7947"
			delete(r, "d")
		},
	} {
		v := viewOf("abcd", []uint16{1, 2, 3}, []uint16{1, 2, 3})
		v.Members[3].Roles = []string{control.RoleGateway}
		reports := Reports{"a": {Leads: []*controlpb.RaftGroup{led(0, 1, "abc"), led(1, 1, "abc")}}, "b": {}, "c": {}, "d": {}}
		change(v, reports)
		if s := Of(v, reports); !strings.HasPrefix(s.Summary(), want) || s.OK != (want == "OK: ") || !s.FullyReplicated {
			t.Errorf("got %q (OK %v, replicated %v), want %q", s.Summary(), s.OK, s.FullyReplicated, want)
		}
	}
}

// A zone may be short for weeks. The operator must still learn that it is unsafe to stop a node.
func TestShortZoneDoesNotHideMissingReplicas(t *testing.T) {
	v := viewOf("abcd", []uint16{1, 2, 3}, []uint16{1, 2, 3})
	v.Members[3].Zone, v.Members[3].Roles = "west", []string{control.RoleData, control.RoleGateway}
	s := Of(v, Reports{"a": {Leads: []*controlpb.RaftGroup{led(0, 1, "abc"), led(1, 1, "ab")}}, "b": {}, "c": {}, "d": {}})
	if !strings.Contains(s.Summary(), "fewer than three replicas") || len(s.OtherProblems()) != 1 {
		t.Errorf("%q, and also %q", s.Summary(), s.OtherProblems())
	}
}

// A cause may quote any path, and a report that cannot be encoded would make its node unreachable.
func TestAnyCauseFitsAReport(t *testing.T) {
	var c Checks
	c.Add(func() *Problem { return nil }, func() *Problem { return &Problem{Cause: strings.Repeat("\xff", 1<<20)} })
	if data, err := proto.Marshal(&controlpb.Report{Problems: c.Report()}); err != nil || len(data) > 5*maxText {
		t.Errorf("%d bytes, %v", len(data), err)
	}
}

// A single server is as its operator wants it, whether or not others could join it.
func TestOneHealthyNodeIsOK(t *testing.T) {
	for name, change := range map[string]func(*control.Member, *controlpb.Report){
		"standalone":   func(*control.Member, *controlpb.Report) {},
		"in a cluster": func(m *control.Member, _ *controlpb.Report) { m.Peer = "10.0.0.1:7947" },
		"a full disk":  func(_ *control.Member, r *controlpb.Report) { r.Problems = []*controlpb.Problem{{Kind: "disk"}} },
		"no leader":    func(_ *control.Member, r *controlpb.Report) { r.Leads = r.Leads[:1] },
	} {
		v, report := viewOf("a", []uint16{1}, []uint16{1}), &controlpb.Report{Leads: []*controlpb.RaftGroup{led(0, 1, "a"), led(1, 1, "a")}}
		v.Members[0].Roles, v.Members[0].Peer = []string{control.RoleData, control.RoleGateway}, ""
		change(&v.Members[0], report)
		if s := Of(v, Reports{"a": report}); s.OK != (name == "standalone" || name == "in a cluster") || s.FullyReplicated {
			t.Errorf("%s: OK is %v: %s", name, s.OK, s.Summary())
		}
	}
}

// By a clock that is far off, the other nodes' certificates are invalid. Starting them would not help.
func TestAWrongClockComesBeforeUnreachableNodes(t *testing.T) {
	wrong := &controlpb.Problem{Kind: "clock", Cause: "its clock is far ahead", Next: "Check it."}
	s := Of(viewOf("abc", []uint16{1, 2, 3}, []uint16{1, 2, 3}), Reports{"c": {Problems: []*controlpb.Problem{wrong}}})
	if got := s.Summary(); !strings.Contains(got, "On node 3: its clock is far ahead") || strings.Contains(got, "Start") {
		t.Error(got)
	}
}

// In an outage every node lacks leaders. That must not bury the line that says why.
func TestAnOutageIsReportedOnce(t *testing.T) {
	waiting := []*controlpb.Problem{{Kind: NotReady, Cause: "it is not ready (" + NoLeaderYet + ")"}}
	v, reports := viewOf("abc", []uint16{1, 2, 3}, []uint16{1, 2, 3}), Reports{"c": {Problems: waiting}}
	if s := Of(v, reports); !strings.Contains(s.Summary(), "2 of 3 nodes are unreachable") || len(s.OtherProblems()) > 0 {
		t.Errorf("%q, and also %q", s.Summary(), s.OtherProblems())
	}

	reports["a"], reports["b"] = &controlpb.Report{Leads: []*controlpb.RaftGroup{led(0, 1, "abc"), led(1, 1, "abc")}}, &controlpb.Report{}
	if got := Of(v, reports).Summary(); !strings.Contains(got, NoLeaderYet) {
		t.Errorf("one node alone finds no leader: %q", got)
	}
}
