package ctl

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/status"
)

// The summary is what an operator reads during an outage: it must name the state,
// the nodes at fault and the remedy.
func TestSummary(t *testing.T) {
	cluster := func(nodes, reachable int, leaders ...uint16) status.Cluster {
		s := status.Cluster{Shards: uint32(len(leaders) - 1)}
		var replicas []status.Replica
		for i := range nodes {
			s.Members = append(s.Members, status.Member{Number: uint16(i + 1), Peer: fmt.Sprint("10.0.0.", i+1), Answers: i < reachable, Roles: []string{"data", "gateway"}})
			replicas = append(replicas, status.Replica{Number: uint16(i + 1)})
		}
		for i, leader := range leaders {
			s.Groups = append(s.Groups, status.RaftGroup{Group: uint32(i), Leader: leader, Replicas: replicas})
		}
		return s
	}
	for want, s := range map[string]status.Cluster{
		"UNAVAILABLE: no shard has a leader. 2 of 3 nodes are unreachable (10.0.0.2, 10.0.0.3). Start at least one of them.": cluster(3, 1, 0, 0, 0),

		"UNAVAILABLE: no leader for 1 of 2 shards. Every node is reachable":      cluster(3, 3, 1, 1, 0),
		"UNAVAILABLE: no shard has a leader. 2 of 3":                             cluster(3, 1, 1, 1, 1), // the leader has not stepped down yet
		"DEGRADED: the meta group has no leader":                                 cluster(3, 3, 0, 1, 1),
		"DEGRADED: some replicas are missing or behind. 1 of 3 nodes is unreach": cluster(3, 2, 1, 1, 1),
		"NOT FULLY REPLICATED: three replicas need three data nodes":             cluster(1, 1, 1, 1, 1),
		"OK: fully replicated": {FullyReplicated: true},
	} {
		if got := s.Summary(); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The verdict comes first, and a dead node is shown with its addresses.
func TestStatusOfAnOutage(t *testing.T) {
	s := status.Cluster{Shards: 1, Groups: []status.RaftGroup{{Group: 0}, {Group: 1}}, Members: []status.Member{
		{Number: 2, State: status.Unreachable, Gossip: "10.0.0.2:7946", Peer: "10.0.0.2:7947", Clients: "ws://10.0.0.2:8080/v1/ws"},
	}}
	text, err := newFake(t, s).call(t, "status")
	if err != nil || !strings.HasPrefix(text, "UNAVAILABLE") || !strings.Contains(text, status.Unreachable) || !strings.Contains(text, "10.0.0.2:7946  10.0.0.2:7947  ws://") {
		t.Errorf("got %v:\n%s", err, text)
	}
}

// An operator sees in the status whether an upgrade has reached every node.
func TestStatusNamesEachVersionOnce(t *testing.T) {
	var out strings.Builder
	show(&out, status.Cluster{Members: []status.Member{{Version: "0.4.0"}, {Version: "15f9d62"}, {}, {Version: "0.4.0"}}})
	if want := "\nVersion: 0.4.0 and 15f9d62.\n"; !strings.Contains(out.String(), want) {
		t.Errorf("the status lacks %q:\n%s", want, &out)
	}
}
