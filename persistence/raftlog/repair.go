package raftlog

import (
	"errors"
	"fmt"
)

// Repair reopens a broken log from its files, as a new process would. Everything synced
// survives, and so may a prefix of the later appends, which Repair rewrites and syncs. Earlier
// RaftGroup values become invalid; callers must get new ones.
//
// Repair fails while the disk fails or has no space for another segment. The log then stays
// broken, and Repair may be called again. It does nothing if the log is not broken.
func (l *Log) Repair() error {
	l.saving.Lock()
	defer l.saving.Unlock()
	l.syncing.Lock()
	defer l.syncing.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed == nil || errors.Is(l.failed, ErrClosed) {
		return l.failed
	}
	// Close errors do not matter: the files are read again.
	_ = l.closeFiles()
	l.groups, l.order = make(map[uint32]*RaftGroup), nil
	l.tailBytes, l.nextEvict = 0, 0
	// A log existed, so it must not be created again.
	if err := l.open(Refuse); err != nil {
		return fmt.Errorf("raftlog: repair: %w", err)
	}
	if err := l.prepareNow(); err != nil {
		return fmt.Errorf("raftlog: repair: %w", err)
	}
	l.failed = nil
	l.cfg.Metrics.broken.Set(0)
	l.cfg.Metrics.repairs.Inc()
	return nil
}

// prepareNow creates the next segment before the log is used again. Otherwise a disk that is
// still full would break the log again when that segment is needed.
func (l *Log) prepareNow() error {
	seq := l.segments[len(l.segments)-1].seq + 1
	s, err := createSegment(l.disk, l.frames.log, seq, uint32(l.cfg.SegmentBytes))
	if err != nil {
		return err
	}
	l.spare = &spare{done: make(chan struct{}), segment: s}
	close(l.spare.done)
	return nil
}
