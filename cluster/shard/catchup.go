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
	node      string
	index     uint64 // it needs the entries after this one
	target    uint64 // what the leader had applied at the previous tick
	idleTicks int    // ticks since its last progress
}

// catchUps holds a leader's log for the followers that are catching up.
type catchUps struct {
	group     uint32
	log       *loopStorage // nil if the log is all in memory, and needs no hold
	sender    *snapshotSender
	config    *Config
	followers []*catchUp
}

// begin holds the entries after a snapshot. If they are gone, it ends the transfer.
func (h *catchUps) begin(o *outgoing, applied uint64) {
	if h.log == nil {
		return
	}
	h.followers = slices.DeleteFunc(h.followers, func(c *catchUp) bool { return c.replica == o.replica })
	h.followers = append(h.followers, &catchUp{replica: o.replica, node: o.node, index: o.at.Index, target: applied})
	h.holdLog()
}

// tick moves the hold along with the followers, and ends it for the followers that have caught
// up or stalled. A hold keeps deleted data on the disk.
func (h *catchUps) tick(node *raft.RawNode, applied uint64) {
	if len(h.followers) == 0 {
		return
	}
	matches := map[uint64]uint64{}
	node.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) { matches[id] = pr.Match })
	h.followers = slices.DeleteFunc(h.followers, func(c *catchUp) bool {
		match, member := matches[c.replica]
		c.idleTicks++
		if o := h.sender.sending(h.group, c.replica); o != nil && o.wanted {
			c.idleTicks = o.idleTicks
		}
		if match > c.index {
			c.index, c.idleTicks = match, 0
		}
		caughtUp := match >= c.target
		c.target = applied
		return caughtUp || !member || c.idleTicks > stallElections*h.config.ElectionTicks
	})
	h.holdLog()
}

// holdLog tells the log what the slowest follower needs, and gives up on the followers whose
// entries are already gone.
func (h *catchUps) holdLog() {
	slices.SortFunc(h.followers, func(a, b *catchUp) int { return cmp.Compare(a.index, b.index) })
	for ; len(h.followers) > 0; h.followers = h.followers[1:] {
		c := h.followers[0]
		if h.log.Hold(c.index) {
			return
		}
		h.config.Logger.Warn("cannot keep the Raft log for a replica that is catching up; it will be sent another snapshot. If this repeats, free space on this node's disk",
			"group", h.group, "node", c.node)
		if o := h.sender.sending(h.group, c.replica); o != nil {
			h.sender.end(o)
		}
	}
	h.log.Hold(0)
}

// end ends the hold when this replica stops leading.
func (h *catchUps) end() {
	if len(h.followers) > 0 {
		h.followers = nil
		h.holdLog()
	}
}
