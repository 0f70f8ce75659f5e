package shard

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// catchUp is a follower for which the leader's log holds entries: from when it accepts a
// snapshot until it has caught up. Otherwise a snapshot that takes long would end behind the
// log, and be followed by another.
type catchUp struct {
	replica   uint64
	index     uint64 // it needs the entries after this one
	target    uint64 // what the leader had applied at the previous tick
	idleTicks int    // since its last progress
}

// beginCatchUp holds the entries after a snapshot. If they are gone, it ends the transfer.
func (g *RaftGroup) beginCatchUp(o *outgoing) {
	if g.log == nil || g.role == Follower {
		return
	}
	g.catchUps = slices.DeleteFunc(g.catchUps, func(c *catchUp) bool { return c.replica == o.replica })
	g.catchUps = append(g.catchUps, &catchUp{replica: o.replica, index: o.at.Index, target: g.applied})
	g.holdLog()
}

// tickCatchUps moves the hold along with the followers, and ends it for those that have caught
// up or stalled. A hold keeps deleted data on the disk.
func (g *RaftGroup) tickCatchUps() {
	if len(g.catchUps) == 0 {
		return
	}
	matches := map[uint64]uint64{}
	g.node.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) { matches[id] = pr.Match })
	g.catchUps = slices.DeleteFunc(g.catchUps, func(c *catchUp) bool {
		match, member := matches[c.replica]
		c.idleTicks++
		if o := g.set.sending(g, c.replica); o != nil && o.wanted {
			c.idleTicks = o.idleTicks
		}
		if match > c.index {
			c.index, c.idleTicks = match, 0
		}
		caughtUp := match >= c.target
		c.target = g.applied
		return caughtUp || !member || c.idleTicks > stallElections*g.set.config.ElectionTicks
	})
	g.holdLog()
}

// holdLog tells the log what the slowest follower needs, and gives up on those for which it is
// too late.
func (g *RaftGroup) holdLog() {
	slices.SortFunc(g.catchUps, func(a, b *catchUp) int { return cmp.Compare(a.index, b.index) })
	for ; len(g.catchUps) > 0; g.catchUps = g.catchUps[1:] {
		c := g.catchUps[0]
		if g.log.Hold(c.index) {
			return
		}
		g.set.config.Logger.Warn("cannot keep the Raft log for a replica that is catching up; it will get another snapshot. If this repeats, free space on this node's disk",
			"group", g.id, "node", g.replicas[c.replica])
		if o := g.set.sending(g, c.replica); o != nil {
			g.set.endTransfer(o)
		}
	}
	g.log.Hold(0)
}

// endCatchUps ends the hold when this replica stops leading.
func (g *RaftGroup) endCatchUps() {
	if len(g.catchUps) > 0 {
		g.catchUps = nil
		g.holdLog()
	}
}
