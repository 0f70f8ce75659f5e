// Package rebalance moves the Raft groups that a node leads to the nodes where the
// cluster view wants them, one configuration change at a time. Package balance
// chooses each change.
package rebalance

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/placement/balance"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Health reports how fit each member is to lead, as far as this node knows.
type Health interface {
	Handicap(number uint16) balance.Handicap
	// Unsteady reports whether leadership should not return to a member yet. Nodes need not agree on
	// the result, because it only delays a leader change.
	Unsteady(number uint16) bool
}

// Rebalancer belongs to the loop. Its state is only a cache: a group's next leader
// continues from the group's Raft configuration.
type Rebalancer struct {
	self     string
	replicas *shard.Set
	health   Health
	log      *slog.Logger

	// Busy, if set, reports a bad moment to change a group's leader. own is the handicap of this node.
	// It holds back no group whose replicas must move, because that may be a repair.
	Busy func(group uint32, own balance.Handicap) bool

	handicaps string            // of all nodes, as of this tick
	placed    map[uint32]inputs // groups that need no change while their inputs stay the same
	first     int               // rotates, so that every group gets to move
}

// inputs is everything that a group's placement depends on.
type inputs struct {
	view, term, changes uint64
	handicaps           string
}

// New returns the Rebalancer of node self.
func New(self string, replicas *shard.Set, health Health, log *slog.Logger) *Rebalancer {
	return &Rebalancer{self: self, replicas: replicas, health: health, log: log, placed: map[uint32]inputs{}}
}

// Tick advances each moving group by one change, and starts new moves while fewer
// than limits.Moving are in progress. The view may be nil.
func (r *Rebalancer) Tick(v *control.View) {
	if v == nil || r.replicas.Err() != nil {
		return
	}
	r.handicaps = ""
	for i := range v.Members {
		number := v.Members[i].Number
		if h := r.health.Handicap(number); h != 0 {
			r.handicaps += fmt.Sprintf(" %d:%d", number, h)
		}
	}
	moving := 0
	var idle []*shard.RaftGroup
	for _, g := range r.replicas.RaftGroups() {
		if !g.Leading() || r.placed[g.ID()] == r.inputsOf(g, v) {
			continue
		}
		if g.Changing() || g.Learners() > 0 {
			moving++
			r.advance(g, v)
			continue
		}
		idle = append(idle, g)
	}
	limit := limits.Moving
	self, _ := v.Node(r.self)
	own := r.health.Handicap(self.Number)
	if own >= balance.Slow {
		limit = limits.MovingUrgently
	}
	idle = slices.DeleteFunc(idle, func(g *shard.RaftGroup) bool { return r.keepsLeader(g.ID(), own, v) && replicasInPlace(g, v) })
	for i := range idle {
		if moving >= limit {
			break
		}
		if r.advance(idle[(r.first+i)%len(idle)], v) {
			moving++
		}
	}
	r.first++
}

// keepsLeader reports whether this node should keep leading a group for now, even if another node is preferred.
func (r *Rebalancer) keepsLeader(group uint32, own balance.Handicap, v *control.View) bool {
	wanted := v.Of(group)
	preferredIsUnsteady := own == 0 && len(wanted) > 0 && r.health.Unsteady(wanted[0])
	return preferredIsUnsteady || r.Busy != nil && r.Busy(group, own)
}

// replicasInPlace reports whether a group has replicas on the wanted nodes, and on no others.
func replicasInPlace(g *shard.RaftGroup, v *control.View) bool {
	wanted, replicas := Wanted(v, g.ID()), g.Status().Replicas
	unwanted := func(p shard.Peer) bool { return !slices.Contains(wanted, p.Node) }
	return len(replicas) == len(wanted) && !slices.ContainsFunc(replicas, unwanted)
}

func (r *Rebalancer) inputsOf(g *shard.RaftGroup, v *control.View) inputs {
	return inputs{v.Version, g.Term(), g.Changes(), r.handicaps}
}

// advance starts the group's next change and reports whether there was one.
func (r *Rebalancer) advance(g *shard.RaftGroup, v *control.View) bool {
	alive := func(node string) bool {
		member, ok := v.Node(node)
		// This node counts as alive while it is a member, even if it is leaving.
		return ok && (member.State == control.Ready || node == r.self)
	}
	handicap := func(node string) balance.Handicap {
		member, _ := v.Node(node)
		return r.health.Handicap(member.Number)
	}
	s, err := g.Rebalance(Wanted(v, g.ID()), alive, handicap)
	switch s.Kind {
	case balance.Done:
		r.placed[g.ID()] = r.inputsOf(g, v)
		return false
	case balance.Wait:
		return false
	}
	if err != nil {
		if !errors.Is(err, shard.ErrChanging) && !errors.Is(err, shard.ErrNotLeading) {
			r.log.Warn("cannot move a replica", "group", g.ID(), "step", s.Kind, "node", s.Node, "err", err)
		}
		return false
	}
	r.log.Info("moving a Raft group", "group", g.ID(), "step", s.Kind, "node", s.Node)
	return true
}

// Leads returns how many Raft groups this node leads.
func (r *Rebalancer) Leads() (n int) {
	for _, g := range r.replicas.RaftGroups() {
		if g.Leading() {
			n++
		}
	}
	return n
}

// CanHandOver reports whether this node leads a group that also belongs on another
// node which is healthy, if only a standby. The view may be nil.
func (r *Rebalancer) CanHandOver(v *control.View) bool {
	successor := func(number uint16) bool {
		m, ok := v.Member(number)
		return ok && m.Node != r.self && r.health.Handicap(number) < balance.Degraded
	}
	return v != nil && slices.ContainsFunc(r.replicas.RaftGroups(), func(g *shard.RaftGroup) bool {
		return g.Leading() && slices.ContainsFunc(v.Of(g.ID()), successor)
	})
}

// Wanted returns the nodes that should hold a group, the preferred leader first.
func Wanted(v *control.View, group uint32) (nodes []string) {
	for _, number := range v.Of(group) {
		if m, ok := v.Member(number); ok {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}
