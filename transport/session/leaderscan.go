package session

import "slices"

// leaderScan takes leader changes to the hibernated sessions. One pass over the records serves all changes
// that came before it began. A drain hands over dozens of shards one by one, and a pass for each would
// multiply the work by their number.
type leaderScan struct {
	changes []leaderChange // oldest first

	// The pass under way.
	covers   int             // how many of changes it serves; 0 between passes
	next     uint32          // record
	affected map[uint32]bool // by shard, for those that the pass has met
}

func (q *leaderScan) pending() bool { return len(q.changes) > 0 }

// missedBy returns the changes that have not reached a record.
func (q *leaderScan) missedBy(record uint32) []leaderChange {
	if record >= q.next {
		return q.changes
	}
	return q.changes[q.covers:]
}

func (q *leaderScan) beginPass() {
	q.covers, q.next, q.affected = len(q.changes), 1, map[uint32]bool{}
}

func (q *leaderScan) endPass() {
	q.changes, q.covers, q.affected = slices.Delete(q.changes, 0, q.covers), 0, nil
}

// affects reports whether a change of the pass affects a user. With shardOf, it asks the changes only once for each shard.
func (q *leaderScan) affects(user string, shardOf func(user string) uint32) bool {
	ask := func() bool {
		return slices.ContainsFunc(q.changes[:q.covers], func(c leaderChange) bool { return c.affected(user) })
	}
	if shardOf == nil {
		return ask()
	}

	shard := shardOf(user)
	affected, known := q.affected[shard]
	if !known {
		affected = ask()
		q.affected[shard] = affected
	}
	return affected
}
