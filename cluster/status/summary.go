package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/control"
)

// The best summaries of a single node: one that does not listen for others, and one that they could join.
const (
	healthyStandalone = "NOT FULLY REPLICATED: three replicas need three data nodes, and this node is standalone. It is healthy, and holds the only copy of the data."
	healthySoleMember = "NOT FULLY REPLICATED: three replicas need three data nodes, and the cluster has 1. It is healthy, and holds the only copy of the data. " +
		"Add nodes with --join or --join-token."
)

// Healthy reports whether the summary is OK, or that of a single node without a fault.
func (s Cluster) Healthy() bool {
	summary := s.Summary()
	return strings.HasPrefix(summary, "OK") || summary == healthyStandalone || summary == healthySoleMember
}

// OtherProblems returns the problems that the summary does not name.
func (s Cluster) OtherProblems() []string {
	summary := s.Summary()
	return slices.DeleteFunc(s.Problems(), func(p string) bool { return strings.Contains(summary, p) })
}

// Summary states the cluster's health, the cause of a fault, and what to do about it.
func (s Cluster) Summary() string {
	var leaderless, underReplicated, dataNodes int
	var unreachable []string
	var lastUnreachable uint16
	var isBeingRemoved bool // whether lastUnreachable is being removed
	for _, m := range s.Members {
		if !s.runs(m) {
			unreachable, lastUnreachable = append(unreachable, cmp.Or(m.Peer, m.Node)), m.Number
			isBeingRemoved = m.State == control.Leaving.String()
		}
		if slices.Contains(m.Roles, control.RoleData) {
			dataNodes++
		}
	}
	for _, g := range s.Groups {
		switch {
		case !hasLeader(s, g) && g.Group != 0:
			leaderless++
		case g.Leader != 0 && len(g.Replicas) < control.Replicas:
			underReplicated++
		}
	}
	problems := s.Problems()
	nodeHasProblem := len(problems) > len(s.ShortZones) // those come last, and must not hide missing replicas
	advice := func(ifAllReachable string) string {
		down := fmt.Sprintf("%d of %d nodes", len(unreachable), len(s.Members))
		if clock := s.clockProblem(); clock != "" && len(unreachable) > 0 {
			return fmt.Sprintf("%s cannot be reached, possibly because of a wrong clock. On %s", down, clock)
		}
		switch len(unreachable) {
		case 0:
			if s.lacksMajority(MajorityRemoved) {
				return "Too many replicas were on nodes that have been removed. Unless one of those nodes is still running, only `rookery recover` or a backup can help."
			}
			if nodeHasProblem {
				return "On " + problems[0]
			}
			return ifAllReachable
		case 1:
			if s.lacksMajority(MajorityUnreachable) {
				return fmt.Sprintf("%s is unreachable (%s). Start it. If it is permanently lost, only `rookery recover` or a backup can help. If it is running, check the status on that node.", down, unreachable[0])
			}
			if isBeingRemoved {
				return fmt.Sprintf("%s is unreachable (%s), and is being removed. Wait until its replicas have moved.", down, unreachable[0])
			}
			if lost, successor := s.replaced(); lost != 0 {
				return fmt.Sprintf("%s is unreachable (node %d), and node %d has its address now. Run `rookery ctl node remove %[2]d`.", down, lost, successor)
			}
			return fmt.Sprintf("%s is unreachable (%s). Start it, or remove it with `rookery ctl node remove %d`. If it is running, check the status on that node.", down, unreachable[0], lastUnreachable)
		}
		start := fmt.Sprintf("%s are unreachable (%s). Start at least one of them. If one is running, check the status on that node.", down, strings.Join(unreachable, ", "))
		if s.lacksMajority(MajorityUnreachable) {
			return start + " If they are permanently lost, only `rookery recover` or a backup can help."
		}
		return start
	}
	isIntactSingleNode := len(s.Members) == 1 && (s.Members[0].Media == nil || s.Members[0].Media.Missing == 0)
	const electing = "Every node is reachable. If this persists, check the nodes' logs."
	switch {
	case leaderless > 0 && leaderless == int(s.Shards):
		return "UNAVAILABLE: no shard has a leader. " + advice(electing)
	case leaderless > 0:
		return fmt.Sprintf("UNAVAILABLE: no leader for %d of %d shards. %s", leaderless, s.Shards, advice(electing))
	case len(s.Members) > 0 && !slices.ContainsFunc(s.Members, Member.serves):
		return "UNAVAILABLE: no node serves clients. " + advice("Add a node with the role gateway.")
	case len(s.Groups) > 0 && !hasLeader(s, s.Groups[0]):
		return "DEGRADED: the meta group has no leader, so nodes cannot join and invitations do not work. " + advice(electing)
	case len(problems) > 0 && len(unreachable) == 0 && (nodeHasProblem || s.FullyReplicated):
		return "DEGRADED: " + problems[0]
	case s.FullyReplicated && len(unreachable) > 0:
		return "DEGRADED: all data has three replicas, but " + advice("")
	case s.FullyReplicated:
		return "OK: fully replicated. Every Raft group has three replicas."
	case isIntactSingleNode && s.Members[0].Peer == "":
		return healthyStandalone
	case isIntactSingleNode:
		return healthySoleMember
	case dataNodes < control.Replicas:
		return fmt.Sprintf("NOT FULLY REPLICATED: three replicas need three data nodes, and the cluster has %d. %s", dataNodes, advice("Add nodes with --join or --join-token."))
	case underReplicated > 0:
		return fmt.Sprintf("DEGRADED: %d of %d Raft groups have fewer than three replicas. %s", underReplicated, len(s.Groups), advice("Replicas are being copied."))
	case slices.ContainsFunc(s.Members, func(m Member) bool { return !m.Media.Replicated() }):
		return "DEGRADED: some media files may have fewer than three copies. " + advice("The nodes are checking and copying them. If this persists, check their logs.")
	}
	return "DEGRADED: some replicas are missing or behind. " + advice("Replicas are moving or catching up.")
}

// clockProblem describes the clock of a node that hears no other. By such a clock, the others'
// certificates may have expired.
func (s Cluster) clockProblem() string {
	answering := slices.DeleteFunc(slices.Clone(s.Members), func(m Member) bool { return !m.Answers })
	if len(answering) != 1 {
		return ""
	}
	for _, p := range answering[0].Problems {
		if p.Kind == "clock" {
			return answering[0].describe(p)
		}
	}
	return ""
}

// replaced returns an unreachable member and the one that answers at its address, or zeros.
func (s Cluster) replaced() (lost, successor uint16) {
	for _, m := range s.Members {
		i := slices.IndexFunc(s.Members, func(other Member) bool { return other.Answers && other.Peer == m.Peer })
		if !m.Answers && m.Peer != "" && i >= 0 {
			return m.Number, s.Members[i].Number
		}
	}
	return 0, 0
}

// hasLeader reports whether a group has a leader that can commit. A leader that has
// lost its majority steps down only after some seconds.
func hasLeader(s Cluster, g RaftGroup) bool {
	mayAnswer := func(r Replica) bool {
		return !slices.ContainsFunc(s.Members, func(m Member) bool { return m.Number == r.Number && !m.Answers })
	}
	return g.Leader != 0 && votersAmong(g.Replicas).hasMajority(mayAnswer)
}
