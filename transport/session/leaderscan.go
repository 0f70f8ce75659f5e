package session

import "slices"

// leaderScan applies leader changes to the hibernated sessions. One pass over the records covers
// all changes that arrived before the pass began. A drain transfers dozens of shards one by one,
// and a pass per shard would multiply the work by the number of shards.
type leaderScan struct {
	changes []leaderChange // oldest first

	// The state of the current pass.
	covers   int             // how many elements of changes the pass covers; 0 between passes
	next     uint32          // the next record to visit
	affected map[uint32]bool // cached results for the shards that the pass has seen
}

func (q *leaderScan) pending() bool { return len(q.changes) > 0 }

// missedBy returns the changes that have not yet been applied to a record.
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

// affects reports whether any change in the current pass affects a user. If shardOf is not nil,
// the result is computed only once per shard.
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
