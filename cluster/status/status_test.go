package status

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// viewOf returns a view with one member per letter and the given replicas per group.
func viewOf(nodes string, groups ...[]uint16) *control.View {
	v := &control.View{Version: 1, Cluster: "x", Shards: uint32(len(groups) - 1), Replicas: groups}
	for i, n := range nodes {
		v.Members = append(v.Members, control.Member{
			Node: string(n), Number: uint16(i + 1), State: control.Ready, Roles: []string{control.RoleData}, Peer: "peer " + string(n),
		})
	}
	return v
}

// led returns a leader's report of a group. Each letter is a replica and the first
// one leads. Upper case means unreachable.
func led(group uint32, term uint64, replicas string) *controlpb.RaftGroup {
	g := &controlpb.RaftGroup{Group: group, Term: term, Leader: strings.ToLower(replicas[:1]), Last: 100}
	for _, r := range replicas {
		name := strings.ToLower(string(r))
		g.Replicas = append(g.Replicas, &controlpb.Replica{Node: name, Active: name == string(r), Match: 100})
	}
	return g
}

func TestStatus(t *testing.T) {
	three := []uint16{1, 2, 3}
	for _, c := range []struct {
		name    string
		view    *control.View
		reports Reports
		full    bool
		loss    map[string]string // part of it, by node
	}{{
		name: "alone", view: viewOf("a", []uint16{1}, []uint16{1}),
		reports: Reports{"a": {Leads: []*controlpb.RaftGroup{led(0, 1, "a"), led(1, 1, "a")}}},
		loss:    map[string]string{"a": "2 Raft groups would be lost"},
	}, {
		name: "three", view: viewOf("abc", three, three), full: true,
		reports: Reports{"a": {Leads: []*controlpb.RaftGroup{led(0, 1, "abc")}}, "b": {Leads: []*controlpb.RaftGroup{led(1, 3, "bac")}}},
		loss:    map[string]string{"a": "nothing: other nodes have complete copies of its 2 Raft groups", "c": "nothing: other nodes"},
	}, {
		name: "one is silent", view: viewOf("abc", three, three),
		reports: Reports{"a": {Leads: []*controlpb.RaftGroup{led(0, 1, "abC"), led(1, 1, "abC")}}},
		loss:    map[string]string{"a": "2 Raft groups would stop", "b": "2 Raft groups would stop", "c": "nothing"},
	}, {
		name: "an old leader speaks as well", view: viewOf("abc", three, three), full: true,
		reports: Reports{"a": {Leads: []*controlpb.RaftGroup{led(0, 1, "abc"), led(1, 1, "aBC")}}, "b": {Leads: []*controlpb.RaftGroup{led(1, 2, "bac")}}},
		loss:    map[string]string{"a": "nothing"},
	}, {
		name: "no leader", view: viewOf("abc", three, three),
		reports: Reports{"a": {Leads: []*controlpb.RaftGroup{led(0, 1, "abc")}}},
		loss:    map[string]string{"a": "not known"},
	}, {
		name: "on the way to another node", view: viewOf("abcd", three, []uint16{1, 2, 4}),
		reports: Reports{"a": {Leads: []*controlpb.RaftGroup{led(0, 1, "abc"), led(1, 1, "abc")}}},
		loss:    map[string]string{"d": "nothing: it holds no data"},
	}, {
		name: "two replicas", view: viewOf("ab", []uint16{1, 2}, []uint16{1, 2}),
		reports: Reports{"a": {Leads: []*controlpb.RaftGroup{led(0, 1, "ab"), led(1, 1, "ab")}}},
		loss:    map[string]string{"a": "2 Raft groups would stop"},
	}} {
		t.Run(c.name, func(t *testing.T) {
			for _, m := range c.view.Members {
				if c.reports[m.Node] == nil {
					c.reports[m.Node] = &controlpb.Report{}
				}
			}
			s := Of(c.view, c.reports)
			if s.FullyReplicated != c.full {
				t.Errorf("fully replicated: %v", s.FullyReplicated)
			}
			for _, m := range s.Members {
				if want := c.loss[m.Node]; !strings.Contains(m.Loss, want) {
					t.Errorf("node %s: %q, want %q", m.Node, m.Loss, want)
				}
			}
		})
	}
}

// A learner or a lagging replica does not count toward full replication.
func TestUnhealthyReplicas(t *testing.T) {
	three := []uint16{1, 2, 3}
	for name, change := range map[string]func(*controlpb.Replica){
		"a learner":  func(r *controlpb.Replica) { r.Learner = true },
		"far behind": func(r *controlpb.Replica) { r.Match = 1 },
	} {
		g := led(0, 1, "abc")
		g.Last = maxLag + 50
		for _, r := range g.Replicas {
			r.Match = g.Last
		}
		change(g.Replicas[2])
		s := Of(viewOf("abc", three), Reports{"a": {Leads: []*controlpb.RaftGroup{g}}, "b": {}, "c": {}})
		if s.FullyReplicated {
			t.Errorf("%s: fully replicated", name)
		}
	}
}

// A leaving node is removed only when it certainly holds no replica.
func TestHoldsNothing(t *testing.T) {
	v := viewOf("abcd", []uint16{1, 2, 3}, []uint16{1, 2, 3})
	all := []*controlpb.RaftGroup{led(0, 2, "abc"), led(1, 2, "abc")}
	for _, c := range []struct {
		name    string
		reports Reports
		want    bool
	}{
		{"all say so", Reports{"a": {Leads: all}, "d": {}}, true},
		{"it is gone itself", Reports{"a": {Leads: all}}, true},
		{"it holds a replica that no leader counts", Reports{"a": {Leads: all}, "d": {Holds: []uint32{1}}}, false},
		{"a group has no report", Reports{"a": {Leads: all[:1]}, "d": {}}, false},
		{"it is a replica", Reports{"a": {Leads: []*controlpb.RaftGroup{all[0], led(1, 2, "abcd")}}, "d": {}}, false},
		{"it was one, says an old leader", Reports{"a": {Leads: all}, "b": {Leads: []*controlpb.RaftGroup{led(1, 1, "bad")}}}, true},
	} {
		if got := c.reports.HoldsNothing(v, "d"); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// An operator who removes a node is warned of lost redundancy.
func TestRemovalWarning(t *testing.T) {
	for nodes, want := range map[string]string{"abcd": "", "abc": "2 data nodes are left", "ab": "one data node is left", "a": ""} {
		v := viewOf(nodes, nil)
		got := RemovalWarning(v, v.Members[0])
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("a of %s: %q, want %q", nodes, got, want)
		}
	}
	v := viewOf("abcd", nil)
	v.Members[1].State, v.Members[2].Roles = control.Leaving, []string{control.RoleGateway}
	if got := RemovalWarning(v, v.Members[0]); !strings.Contains(got, "one data node is left") {
		t.Errorf("beside one that leaves and one without data: %q", got)
	}
	if got := RemovalWarning(v, v.Members[2]); got != "" {
		t.Errorf("one without data: %q", got)
	}
}

// Each gauge that alerts use must report the matching field of Counts.
func TestAlertGauges(t *testing.T) {
	r := prometheus.NewPedanticRegistry()
	r.MustRegister(NewCollector(Source{
		View: func() *control.View { return viewOf("abc", nil) },
		Post: func(f func()) bool { f(); return true },
		Count: func(_ *control.View, done func(Counts)) {
			done(Counts{Unreachable: 1, Leaderless: 2, UnderReplicated: 3})
		},
	}))
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		got[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue()
	}
	for name, want := range map[string]float64{
		"members_unreachable": 1, "shards_leaderless": 2, "groups_under_replicated": 3,
	} {
		if value := got["rookery_cluster_"+name]; value != want {
			t.Errorf("%s is %v, want %v", name, value, want)
		}
	}
}
