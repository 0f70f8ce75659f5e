package status

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/control"
)

// ErrUnsafeRemoval means that a removal needs the operator's confirmation.
var ErrUnsafeRemoval = errors.New("nothing was removed")

// CheckRemoval returns ErrUnsafeRemoval if removing m could stop a Raft group or leave
// clients without a node. A node without a report counts as dead.
func (rs Reports) CheckRemoval(v *control.View, m control.Member, force bool) error {
	otherDataNode := func(o control.Member) bool {
		return o.Node != m.Node && o.State == control.Ready && o.Has(control.RoleData)
	}
	otherGateway := func(o control.Member) bool {
		return o.Node != m.Node && o.State != control.Leaving && o.Has(control.RoleGateway) && rs[o.Node] != nil
	}
	alive := rs[m.Node] != nil
	switch {
	case m.Has(control.RoleData) && !slices.ContainsFunc(v.Members, otherDataNode):
		return nil // the meta group refuses this, confirmed or not
	case !force && (!alive || m.State == control.Leaving):
		return nil // it stays a member, and may return, until its replicas have moved
	}
	var endangered []uint32
	switch {
	case alive:
		after, err := v.PlacementWithout(m.Number)
		if err != nil {
			return err
		}
		voters := rs.voters(v)
		for g := range v.Shards + 1 {
			affected := slices.Contains(rs[m.Node].GetHolds(), g) || !slices.Equal(after[g], v.Of(g))
			cannotMove := force && !rs.mostAnswer(voters[g], "")
			if affected && (cannotMove || !rs.mostAnswer(placedOn(v, after[g]), "")) {
				endangered = append(endangered, g)
			}
		}
	case m.Has(control.RoleData): // its disk may be the only way back to a majority
		endangered = rs.withoutMajority(v, m)
	}
	const confirm = "To remove it anyway, add --yes (admin API: yes=true)"
	switch {
	case len(endangered) > 0:
		groups := count(len(endangered))
		if endangered[0] == 0 {
			groups += ", including the meta group (group 0),"
		}
		return fmt.Errorf("%w: without node %d, %s would have no majority of reachable replicas. Unreachable: %s. Restart or replace those nodes first. %s",
			ErrUnsafeRemoval, m.Number, groups, rs.unreachable(v), confirm)
	case alive && m.State != control.Leaving && m.Has(control.RoleGateway) && !slices.ContainsFunc(v.Members, otherGateway):
		return fmt.Errorf("%w: node %d is the last reachable node that serves clients. Add another with the role %s first. %s",
			ErrUnsafeRemoval, m.Number, control.RoleGateway, confirm)
	}
	return nil
}

// VoteWarning is for the forced removal of a running node. It is empty unless some
// group needs that node's vote to move its replica.
func (rs Reports) VoteWarning(v *control.View, m control.Member) string {
	needed := slices.DeleteFunc(rs.withoutMajority(v, m), func(g uint32) bool { return !slices.Contains(rs[m.Node].GetHolds(), g) })
	if len(needed) == 0 {
		return ""
	}
	return fmt.Sprintf("do not stop node %d before it exits on its own: without it there is no majority in %s", m.Number, count(len(needed)))
}

// withoutMajority returns the groups in which the reachable voters other than m are no majority.
func (rs Reports) withoutMajority(v *control.View, m control.Member) (groups []uint32) {
	voters := rs.voters(v)
	for g := range v.Shards + 1 {
		if !rs.mostAnswer(voters[g], m.Node) {
			groups = append(groups, g)
		}
	}
	return groups
}

// unreachable names the members that sent no report.
func (rs Reports) unreachable(v *control.View) string {
	var names []string
	for _, m := range v.Members {
		if rs[m.Node] == nil {
			names = append(names, fmt.Sprintf("node %d (%s)", m.Number, m.Gossip))
		}
	}
	return strings.Join(names, ", ")
}
