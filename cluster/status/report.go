package status

import (
	"slices"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/shard"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Report lists the replicas that node self holds, with details of the groups that
// it leads. Only the loop calls it.
func Report(self string, replicas *shard.Set) *controlpb.Report {
	r := &controlpb.Report{}
	for _, g := range replicas.RaftGroups() {
		st := g.Status()
		r.Holds = append(r.Holds, st.Group)
		if st.Role == shard.Leading {
			r.Leads = append(r.Leads, groupLedBy(self, st))
		} else {
			r.Follows = append(r.Follows, configurationOf(st))
		}
	}
	return r
}

func groupLedBy(leader string, st shard.Status) *controlpb.RaftGroup {
	led := &controlpb.RaftGroup{Group: st.Group, Term: st.Term, Leader: leader}
	for _, p := range st.Replicas {
		led.Last = max(led.Last, p.Match)
		led.Replicas = append(led.Replicas, &controlpb.Replica{
			Node: p.Node, Learner: p.Learner, Active: p.Active && !p.Snapshotting, Match: p.Match, Incoming: p.Incoming, Outgoing: p.Outgoing,
		})
	}
	return led
}

func configurationOf(st shard.Status) *controlpb.Configuration {
	c := &controlpb.Configuration{Group: st.Group, Applied: st.Applied}
	for _, p := range st.Replicas {
		if !p.Learner {
			c.Voters = append(c.Voters, p.Node)
		}
		if p.Incoming {
			c.Incoming = append(c.Incoming, p.Node)
		}
		if p.Outgoing {
			c.Outgoing = append(c.Outgoing, p.Node)
		}
	}
	return c
}

// Reports holds the report of each node that answered, by node id.
type Reports map[string]*controlpb.Report

// latest returns each group as the leader with the highest term reported it.
func (rs Reports) latest() map[uint32]*controlpb.RaftGroup {
	groups := map[uint32]*controlpb.RaftGroup{}
	for _, r := range rs {
		for _, g := range r.GetLeads() {
			if old := groups[g.GetGroup()]; old == nil || old.GetTerm() < g.GetTerm() {
				groups[g.GetGroup()] = g
			}
		}
	}
	return groups
}

// HoldsNothing reports whether a node certainly has no replicas: the leader of
// every group confirms it, and so does the node itself if it answered. Such a node
// must have handed over its media files too.
func (rs Reports) HoldsNothing(v *control.View, node string) bool {
	if len(rs[node].GetHolds()) > 0 || rs[node].GetMedia().GetFiles() > 0 {
		return false
	}
	groups := rs.latest()
	for _, g := range groups {
		if slices.ContainsFunc(g.GetReplicas(), func(r *controlpb.Replica) bool { return r.GetNode() == node }) {
			return false
		}
	}
	return len(groups) == int(v.Shards)+1
}

// UnderReplicated counts the groups led by the reporting node that have fewer
// healthy replicas than the view wants.
func UnderReplicated(v *control.View, report *controlpb.Report) (n int) {
	for _, led := range report.GetLeads() {
		g := groupOf(v, led.GetGroup(), led)
		if countFunc(g.Replicas, Replica.healthy) < len(g.Wanted) {
			n++
		}
	}
	return n
}
