package era

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/group/branch"
	"github.com/rookery-im/rookery/actors/user"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// IsPartOfGroup reports whether an actor is a group, a channel or a branch.
func IsPartOfGroup(id string) bool { return group.IsGroup(id) || strings.HasPrefix(id, branch.Prefix) }

// loadGroup finds the groups and branches that do not load, before the others rely on their rows.
func (c *converter) loadGroup(n uint32, id string) error {
	if !IsPartOfGroup(id) {
		return nil
	}
	return c.try(n, id, func() (actor.Output, error) {
		_, err := c.kinds.Of(id).Load(id, c.shards[n].Local(id), nil)
		return actor.Output{}, err
	})
}

// convertGroup converts a group with its members' branches, or a branch that has no member in its group.
func (c *converter) convertGroup(n uint32, id string) error {
	if of, ok := branch.GroupOf(id); ok {
		return c.convertBranch(n, of)
	}
	if !group.IsGroup(id) {
		return nil
	}

	branches, unlisted, err := c.readMembers(n, id)
	for _, shard := range slices.Sorted(maps.Keys(branches)) {
		err = cmp.Or(err, c.convertBranch(shard, id))
	}
	err = cmp.Or(err, c.pending.push(unlisted...))

	converted := func(shard uint32) bool { return !c.isSkipped(shard, branch.ID(id)) }
	beginEra := func() (actor.Output, error) { return group.BeginEra(c.ctx, id, c.rowsOf(id), converted) }
	return cmp.Or(err, c.convert(n, id, beginEra), c.restoreKey(n, id))
}

// readMembers returns the shards that need a branch, and a step for each member that does not list the group.
// That user then lists the group, or leaves it if the account is gone.
func (c *converter) readMembers(n uint32, id string) (branches map[uint32]bool, unlisted []*storepb.Step, err error) {
	branches = map[uint32]bool{}
	visit := func(m *storepb.GroupMember, channel bool) error {
		if !channel {
			if c.shards[m.GetShard()] == nil {
				return fmt.Errorf("damaged: a member is in shard %d", m.GetShard())
			}
			branches[m.GetShard()] = true
		}
		// A user whose rows cannot be read gets the step too, and fails by itself.
		if listed, _ := user.ListsGroup(c.rowsOf(m.GetUser()), id, m.GetAccount()); !listed {
			change := &storepb.MembershipChange{Group: id, Account: m.GetAccount()}
			unlisted = append(unlisted, &storepb.Step{To: m.GetUser(), Body: &storepb.Step_MembershipChange{MembershipChange: change}})
		}
		return nil
	}
	err = c.convert(n, id, func() (actor.Output, error) { return actor.Output{}, group.EachMember(c.rowsOf(id), visit) })
	return branches, unlisted, err
}

func (c *converter) restoreKey(n uint32, id string) error {
	return c.try(n, id, func() (actor.Output, error) {
		key, out, err := group.RestoreKey(id, c.rowsOf)
		if key != "" {
			err = c.write(c.ShardOf(key), out)
		}
		return actor.Output{}, err
	})
}

// convertBranch leaves the branch of a skipped group as it is.
func (c *converter) convertBranch(n uint32, of string) error {
	if c.isSkipped(c.ShardOf(of), of) {
		return nil
	}
	branchIn := func(shard uint32) actor.Rows { return c.shards[shard].Local(branch.ID(of)) }
	return c.convert(n, branch.ID(of), func() (actor.Output, error) { return group.BeginBranchEra(c.ctx, of, n, branchIn, c.rowsOf(of)) })
}
