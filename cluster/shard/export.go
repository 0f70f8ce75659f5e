package shard

import (
	"context"
	"fmt"
	"time"
)

// exportRead marks the token of a read that Export has asked for. Machines count their tokens from 1.
const exportRead = 1 << 63

// Export opens the rows of the groups that this node leads, all as of one checkpoint. The rows hold
// every entry that was committed before the call. Call it off the loop, and close the snapshots.
// It fails at once if the log or that checkpoint fails, as on a full disk.
func (s *Set) Export(ctx context.Context) (map[uint32]Snapshot, error) {
	var token, checkpoint uint64
	var failed error
	versions, snapshots := map[*RaftGroup]uint32{}, map[uint32]Snapshot{}
	// A deposed leader may not know it yet, and would export stale rows.
	read := func() bool {
		s.exports++
		token = exportRead | s.exports
		for _, g := range s.order {
			if g.Read(token) == nil {
				versions[g] = g.version
			}
		}
		return true
	}
	confirm := func() bool {
		for g := range versions {
			if g.exported < token && g.pendingReads() > 0 {
				return false
			}
		}
		checkpoint = s.checkpoint.begun + 1
		s.checkpoint.notUntil = time.Time{} // the cause of the last checkpoint's failure may be gone
		s.Checkpoint()
		return true
	}
	open := func() bool {
		if c := &s.checkpoint; c.done < checkpoint {
			if c.begun > checkpoint || c.begun == checkpoint && c.frozen == nil {
				failed = c.failed
			}
			return failed != nil
		}
		for g, version := range versions {
			if g.exported < token || s.groups[g.id] != g || g.version != version {
				continue
			}
			if snapshot, ok := s.config.Rows.Snapshot(KeySpace{g.id, version}); ok {
				snapshots[g.id] = snapshot
			}
		}
		return true
	}
	for _, step := range []func() bool{read, confirm, open} {
		if err := s.background.await(ctx, func() bool { failed = s.err; return failed != nil || step() }); err != nil {
			return nil, fmt.Errorf("shard: wait for a checkpoint: %w", err)
		}
		if failed != nil {
			return nil, fmt.Errorf("the node cannot write the checkpoint that a backup needs; free space on its disk, or repair it: %w", failed)
		}
	}
	return snapshots, nil
}
