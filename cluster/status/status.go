// Package status summarizes the state of a cluster from the reports of its nodes,
// for GET /v1/status and for metrics.
package status

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Cluster is the response of GET /v1/status.
type Cluster struct {
	Cluster string `json:"cluster"`
	// Self is the number of the node that answers.
	Self uint16 `json:"self,omitempty"`
	// Version is that of this node's view.
	Version uint64 `json:"version"`
	Shards  uint32 `json:"shards"`
	// Replicas is how many each group should have.
	Replicas int `json:"replicas"`
	// History says for a person how long history is kept. It is absent if nobody has turned it on.
	History string `json:"history,omitempty"`
	// Backup is absent unless a node has backup-to.
	Backup *Backup `json:"backup,omitempty"`
	// OK is true if users are served and nothing needs the operator. Summary then begins with OK,
	// unless the cluster is a single node.
	OK bool `json:"ok"`
	// FullyReplicated is true if every group has a leader and three healthy replicas
	// on the wanted nodes, and so has every media file. That takes at least three data nodes.
	FullyReplicated bool        `json:"fullyReplicated"`
	Members         []Member    `json:"members"`
	Groups          []RaftGroup `json:"groups"`
	// SettingDifferences is absent if the reachable nodes agree.
	SettingDifferences []SettingDifference `json:"settingDifferences,omitempty"`
	// ShortZones is absent if every group is placed in as many zones as there could be.
	ShortZones []ShortZone `json:"shortZones,omitempty"`
}

// Member is the status of one node.
type Member struct {
	Number  uint16    `json:"number"`
	Node    string    `json:"node"`
	State   string    `json:"state"` // a control.MemberState, or Unreachable
	Since   time.Time `json:"since"`
	Answers bool      `json:"answers"` // it sent a report
	Roles   []string  `json:"roles"`
	Zone    string    `json:"zone"`
	Version string    `json:"version"`
	Gossip  string    `json:"gossip"`
	Peer    string    `json:"peer"`
	Clients string    `json:"clients"`
	// Name is its node-name, if it has one.
	Name string `json:"name,omitempty"`
	// Groups counts its replicas, and Leads those that are leaders.
	Groups int `json:"groups"`
	Leads  int `json:"leads"`
	// Loss describes what would be lost if the node failed now.
	Loss string `json:"loss"`
	// Media is absent if the node has no media files and lacks none.
	Media *Media `json:"media,omitempty"`
	// Traffic is absent if the node does not answer.
	Traffic *Traffic `json:"traffic,omitempty"`
	// Standby is the node's setting. It is absent if the node does not answer.
	Standby bool   `json:"standby,omitempty"`
	Links   []Link `json:"links,omitempty"`
	// Problems are the faults that the node reports about itself. They also include the node's sickness (see
	// route.Sickness), which may be reported by other nodes.
	Problems []Problem `json:"problems,omitempty"`
	// Warnings are hazards that the operator may have chosen. They leave the cluster OK.
	Warnings []Problem `json:"warnings,omitempty"`
}

// Unreachable is the state of a member that should be ready but sent no report.
const Unreachable = "unreachable"

// RaftGroup is the status of a shard's group, or of the meta group (number 0).
type RaftGroup struct {
	Group    uint32    `json:"group"`
	Leader   uint16    `json:"leader"` // node number, or 0
	Term     uint64    `json:"term"`
	Last     uint64    `json:"last"`   // index of the leader's last log entry
	Wanted   []uint16  `json:"wanted"` // nodes that should hold it, preferred leader first
	Replicas []Replica `json:"replicas"`
	// Majority is absent unless the group is without a leader, and cannot elect one.
	Majority Majority `json:"majority,omitempty"`
}

// Replica is the status of one replica.
type Replica struct {
	Number  uint16 `json:"number"` // 0 if the node is no longer a member
	Learner bool   `json:"learner"`
	Active  bool   `json:"active"`
	// Lag is how many log entries it is behind the leader.
	Lag uint64 `json:"lag"`
	// While a group swaps voters, it needs a majority of the old voters and of the new. An Incoming
	// replica is only among the new, and an Outgoing replica only among the old.
	Incoming bool `json:"incoming,omitempty"`
	Outgoing bool `json:"outgoing,omitempty"`
}

// maxLag is how many entries a healthy replica may be behind under load.
const maxLag = 10_000

// Of combines a view and the nodes' reports.
func Of(v *control.View, reports Reports) Cluster {
	s := Cluster{Cluster: v.Cluster, Version: v.Version, Shards: v.Shards, FullyReplicated: true, Members: []Member{}, Groups: []RaftGroup{}}
	s.SettingDifferences = reports.settingDifferences(v)
	groups, voters := reports.latest(), reports.voters(v)
	for id := range v.Shards + 1 {
		g := groupOf(v, id, groups[id])
		for i, r := range g.Replicas {
			// A leader needs some seconds to notice that a follower has died.
			if m, ok := v.Member(r.Number); ok && reports[m.Node] == nil {
				g.Replicas[i].Active = false
			}
		}
		if g.Leader == 0 {
			g.Majority = reports.missingMajority(v, voters[id])
		}
		s.Replicas = max(s.Replicas, len(g.Wanted))
		s.FullyReplicated = s.FullyReplicated && g.fullyReplicated()
		s.Groups = append(s.Groups, g)
	}
	for _, m := range v.Members {
		member := s.memberOf(m, reports[m.Node])
		member.addSickness(v, reports)
		member.Media = mediaOf(v, reports[m.Node].GetMedia())
		member.Traffic = trafficOf(reports[m.Node].GetTraffic())
		s.FullyReplicated = s.FullyReplicated && member.Media.Replicated()
		s.Members = append(s.Members, member)
	}
	s.Backup, s.ShortZones = reports.backup(), shortZones(v)
	s.OK = s.Healthy()
	return s
}

func groupOf(v *control.View, id uint32, g *controlpb.RaftGroup) RaftGroup {
	st := RaftGroup{Group: id, Term: g.GetTerm(), Last: g.GetLast(), Wanted: slices.Clone(v.Of(id)), Replicas: []Replica{}}
	if leader, ok := v.Node(g.GetLeader()); ok {
		st.Leader = leader.Number
	}
	for _, r := range g.GetReplicas() {
		m, _ := v.Node(r.GetNode())
		lag := uint64(0)
		if g.GetLast() > r.GetMatch() {
			lag = g.GetLast() - r.GetMatch()
		}
		st.Replicas = append(st.Replicas, Replica{
			Number: m.Number, Learner: r.GetLearner(), Active: r.GetActive(), Lag: lag, Incoming: r.GetIncoming(), Outgoing: r.GetOutgoing(),
		})
	}
	return st
}

func (g RaftGroup) fullyReplicated() bool {
	if g.Leader == 0 || len(g.Wanted) < control.Replicas || len(g.Replicas) != len(g.Wanted) {
		return false
	}
	for _, r := range g.Replicas {
		if !r.healthy() || r.Incoming || !slices.Contains(g.Wanted, r.Number) {
			return false
		}
	}
	return true
}

// healthy reports whether the replica votes, responds and is up to date.
func (r Replica) healthy() bool { return !r.Learner && r.Active && r.Lag <= maxLag }

func (s *Cluster) memberOf(m control.Member, report *controlpb.Report) Member {
	st := Member{
		Number: m.Number, Node: m.Node, State: m.State.String(), Since: m.Since.UTC(), Answers: report != nil, Roles: m.Roles, Zone: m.Zone, Version: m.Version,
		Name: m.Name, Gossip: m.Gossip, Peer: m.Peer, Clients: m.Clients, Standby: report.GetStandby(), Links: linksOf(report.GetLinks()),
		Problems: problemsOf(report.GetProblems()), Warnings: problemsOf(report.GetWarnings()),
	}
	if m.State == control.Ready && !st.Answers {
		st.State = Unreachable
	}
	lost, stopped, unknown := 0, 0, 0
	for _, g := range s.Groups {
		switch {
		case g.Leader == 0:
			unknown++
			if slices.Contains(report.GetHolds(), g.Group) {
				st.Groups++
			}
			continue
		case !slices.ContainsFunc(g.Replicas, func(r Replica) bool { return r.Number == m.Number }):
			continue
		}
		st.Groups++
		if g.Leader == m.Number {
			st.Leads++
		}
		healthyOther := func(r Replica) bool { return r.Number != m.Number && r.healthy() }
		switch {
		case !slices.ContainsFunc(g.Replicas, healthyOther):
			lost++
		case !votersAmong(g.Replicas).hasMajority(healthyOther):
			stopped++
		}
	}
	st.Loss = describeLoss(st.Groups, lost, stopped, unknown)
	return st
}

// describeLoss describes the effect of losing a node that holds held replicas.
func describeLoss(held, lost, stopped, unknown int) string {
	var parts []string
	if lost > 0 {
		parts = append(parts, fmt.Sprintf("%s would be lost: no other node has a complete copy", count(lost)))
	}
	if stopped > 0 {
		parts = append(parts, fmt.Sprintf("%s would stop until the node is back: the other replicas are not a majority", count(stopped)))
	}
	if unknown > 0 {
		parts = append(parts, fmt.Sprintf("not known for %s without a leader", count(unknown)))
	}
	switch {
	case len(parts) > 0:
		return strings.Join(parts, "; ")
	case held == 0:
		return "nothing: it holds no data"
	}
	return fmt.Sprintf("nothing: other nodes have complete copies of its %s", count(held))
}

func count(groups int) string {
	if groups == 1 {
		return "1 Raft group"
	}
	return strconv.Itoa(groups) + " Raft groups"
}

// RemovalWarning describes the redundancy that is lost by removing a member. It is
// empty if none is.
func RemovalWarning(v *control.View, removed control.Member) string {
	left := 0
	for _, m := range v.Members {
		if m.Node != removed.Node && m.Has(control.RoleData) && m.State != control.Leaving {
			left++
		}
	}
	switch {
	case !removed.Has(control.RoleData) || left >= control.Replicas || left == 0:
		return ""
	case left == 1:
		return "one data node is left, and it holds the only copy of all data"
	}
	return fmt.Sprintf("%d data nodes are left and all must stay up; add another", left)
}
