package raftlog

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Checkpoint is the index up to which a group's state is durable in the store. Replay starts
// after it, and Raft treats it as the group's last snapshot.
type Checkpoint struct {
	Group       uint32
	Index, Term uint64
	ConfState   *raftpb.ConfState // nil: as in the checkpoint before
	Data        []byte            // opaque; keep it small, as it is copied into each new segment

	// Reset discards everything that the log holds of the group, including its hard state, and
	// lets Index go back. It is used when a replica is removed or replaced.
	Reset bool
}

// SaveCheckpoints appends the checkpoints atomically, syncs, and drops the segments that no
// group needs, except for Config.RetainBytes of them. The groups' storage shows the
// checkpoints at once; they are durable when the call returns.
//
// A checkpoint may not go back unless it resets its group. If it lies beyond the group's log,
// or differs from it in term, it replaces that log: it is an installed snapshot or a new
// group.
func (l *Log) SaveCheckpoints(checkpoints []Checkpoint) error {
	l.saving.Lock()
	defer l.saving.Unlock()
	if err := l.appendCheckpoints(checkpoints); err != nil {
		return err
	}
	entries := l.oldestEntries()
	if err := l.Sync(); err != nil {
		return err
	}
	return l.dropSegments(entries)
}

// oldestEntries returns the first segment that holds entries after their group's checkpoint.
// Call it before the sync: entries appended later may replace older ones without being durable
// yet.
func (l *Log) oldestEntries() uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	oldest := l.segments[len(l.segments)-1].seq
	for _, g := range l.order {
		if g.last > g.checkpoint.Index {
			oldest = min(oldest, g.spans[g.findSpan(g.checkpoint.Index+1)].at.seg)
		}
	}
	return oldest
}

func (l *Log) appendCheckpoints(checkpoints []Checkpoint) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed != nil {
		return l.failed
	}
	if len(checkpoints) == 0 {
		return nil
	}
	all, err := l.stageCheckpoints(checkpoints)
	if err != nil {
		return err
	}
	if l.buf, err = appendCheckpoints(openFrame(l.buf[:0]), all); err != nil {
		return fmt.Errorf("raftlog: encode checkpoints: %w", err)
	}
	l.buf = closeFrame(l.buf, 0)
	if _, err := l.write(); err != nil {
		return err
	}
	for _, s := range all {
		l.groups[s.Group].install(s)
	}
	return nil
}

func (l *Log) stageCheckpoints(checkpoints []Checkpoint) ([]savedCheckpoint, error) {
	all := make([]savedCheckpoint, len(checkpoints))
	for i, c := range checkpoints {
		g := l.group(c.Group)
		if c.Index < g.checkpoint.Index && !c.Reset {
			return nil, fmt.Errorf("raftlog: group %d: checkpoint %d is behind %d", c.Group, c.Index, g.checkpoint.Index)
		}
		if slices.ContainsFunc(checkpoints[:i], func(d Checkpoint) bool { return d.Group == c.Group }) {
			return nil, fmt.Errorf("raftlog: group %d: two checkpoints at once", c.Group)
		}
		c = g.own(c)
		all[i] = savedCheckpoint{c, c.Reset || g.replaces(c)}
	}
	return all, nil
}

// own returns a deep copy of c that always has a ConfState.
func (g *RaftGroup) own(c Checkpoint) Checkpoint {
	c.Data = slices.Clone(c.Data)
	switch {
	case c.ConfState != nil:
		c.ConfState = proto.Clone(c.ConfState).(*raftpb.ConfState)
	case g.checkpoint.ConfState != nil && !c.Reset:
		c.ConfState = g.checkpoint.ConfState
	default:
		c.ConfState = new(raftpb.ConfState)
	}
	return c
}

// dropSegments removes, oldest first, the segments that neither a restart nor a follower
// needs. The oldest remaining segment has a durable state frame.
func (l *Log) dropSegments(entries uint32) error {
	holdBytes := l.holdBytes()
	l.mu.Lock()
	if l.failed != nil {
		defer l.mu.Unlock()
		return l.failed
	}
	needed := l.synced.seg
	if l.synced.off == segmentHeader {
		needed-- // nothing was written to the newest yet
	}
	needed = min(needed, entries)
	shared := slices.ContainsFunc(l.order, (*RaftGroup).shared)
	n := slices.IndexFunc(l.segments, func(s *segment) bool { return s.seq >= needed })
	if shared {
		for budget := l.cfg.RetainBytes - int(l.segments[max(n-1, 0)].size); n > 0 && budget >= 0 && l.retainable(l.segments[n-1]); budget -= int(l.segments[max(n-1, 0)].size) {
			n--
		}
	}
	unneeded := n
	for _, g := range l.order {
		// Only a held group remembers where its entries in the held segments are.
		own := g.droppable(unneeded, holdBytes)
		g.trim(l.segments[own].seq)
		n = min(n, own)
	}
	dropped := l.segments[:n]
	l.segments = slices.Clone(l.segments[n:])
	l.cfg.Metrics.segments.Set(float64(len(l.segments)))
	l.mu.Unlock()

	for _, s := range dropped {
		if err := l.drop(s); err != nil {
			l.mu.Lock()
			defer l.mu.Unlock()
			return l.fail(err)
		}
	}
	return nil
}

func (l *Log) retainable(s *segment) bool { return s.seq > l.unreadable && s.seq >= l.retainFrom }

// drop removes a segment's file or keeps it for reuse. The old name is durably gone before the
// content can change.
func (l *Log) drop(s *segment) error {
	l.mu.Lock()
	keep := s.seq > l.unreadable && s.seq >= l.reuseFrom && len(l.free) < limits.LogFree && s.size == capacity(uint32(l.cfg.SegmentBytes))
	l.mu.Unlock()
	if err := s.file.Close(); err != nil || !keep {
		return errors.Join(err, removeFile(l.disk, segmentName(s.seq)))
	}
	if err := l.disk.Rename(segmentName(s.seq), freeName(s.seq)); err != nil {
		return fmt.Errorf("raftlog: rename %s: %w", segmentName(s.seq), err)
	}
	if err := l.disk.Sync(); err != nil {
		return fmt.Errorf("raftlog: sync directory: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.free = append(l.free, freeName(s.seq))
	return nil
}

// ReleaseSpace removes the files that are kept for reuse, to free disk space.
func (l *Log) ReleaseSpace() error {
	l.saving.Lock()
	defer l.saving.Unlock()
	l.mu.Lock()
	free := l.free
	l.free = nil
	l.mu.Unlock()
	return l.removeFree(free)
}

// Checkpoint returns the group's last checkpoint. It must not be changed.
func (l *Log) Checkpoint(group uint32) (Checkpoint, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g := l.groups[group]
	if g == nil || g.checkpoint.ConfState == nil {
		return Checkpoint{}, false
	}
	return g.checkpoint, true
}

// Groups returns the groups that have a checkpoint, in ascending order.
func (l *Log) Groups() []uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	var ids []uint32
	for _, g := range l.order {
		if g.checkpoint.ConfState != nil {
			ids = append(ids, g.id)
		}
	}
	slices.Sort(ids)
	return ids
}
