package shard

import "go.etcd.io/raft/v3"

// pipeline holds the Readies that are collected and not finished. A group has at most one.
type pipeline struct {
	syncless batch // has nothing to write
	current  batch // is being synced
	next     batch // waits for that sync to end

	syncing   bool   // the current batch's sync is running
	syncTicks uint64 // since it began
}

// stallTicks is after how many ticks a running sync counts as stalled.
const stallTicks = 2

// stalled reports whether the disk hangs. The node then stops responding, so that others take over.
func (p *pipeline) stalled() bool { return p.syncing && p.syncTicks >= stallTicks }

// writing reports whether any group waits for a sync.
func (p *pipeline) writing() bool { return p.syncing || len(p.next.readies) > 0 }

// ready is a Ready and its group.
type ready struct {
	group *RaftGroup
	raft.Ready
}

// batch is the Readies that are finished together, and what they write.
type batch struct {
	readies []ready
	updates []Update
}

func (b *batch) reset() {
	clear(b.readies)
	clear(b.updates)
	b.readies, b.updates = b.readies[:0], b.updates[:0]
}
