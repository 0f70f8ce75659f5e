package raftlog

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
)

// Rotate continues the log in a newly created file, and returns that segment's number. No
// file that was written before the call is reused from then on, so Erase can remove all that
// the log holds now. Call Rotate and Erase one at a time.
func (l *Log) Rotate(ctx context.Context) (seq uint32, err error) {
	l.reuseOnlyFrom(math.MaxUint32)
	defer func() { l.reuseOnlyFrom(seq) }()
	if err := l.ReleaseSpace(); err != nil {
		return 0, err
	}
	for seq == 0 {
		var preparing <-chan struct{}
		if seq, preparing, err = l.rollIfPrepared(); err != nil {
			return 0, err
		}
		if preparing == nil {
			continue
		}
		select {
		case <-preparing:
			if err := l.spareErr(); err != nil {
				return 0, err
			}
		case <-ctx.Done():
			return 0, fmt.Errorf("raftlog: rotate: %w", context.Cause(ctx))
		}
	}
	return seq, nil
}

func (l *Log) reuseOnlyFrom(seq uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reuseFrom = seq
}

// spareErr returns why the last preparation of a segment failed, if it did.
func (l *Log) spareErr() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.spare == nil || !l.spare.finished() {
		return nil
	}
	return l.spare.err
}

// rollIfPrepared starts the next segment if a newly created file is ready for it. Otherwise it
// returns the end of that file's preparation, so that appends do not wait for the disk.
func (l *Log) rollIfPrepared() (seq uint32, preparing <-chan struct{}, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed != nil {
		return 0, nil, l.failed
	}
	current := l.segments[len(l.segments)-1]
	switch sp := l.spare; {
	case sp != nil && !sp.finished():
	case sp == nil || sp.err != nil:
		l.prepare(current)
	case sp.reused:
		_ = sp.segment.file.Close() // prepare removes the file
		l.prepare(current)
	default:
		l.buf = l.buf[:0]
		at, err := l.writeTo(nextSegment)
		return at.seg, nil, err
	}
	l.spare.pace.expedite()
	return 0, l.spare.done, nil
}

// Erase removes the segments before one that Rotate returned, although followers may still
// want them. Save checkpoints first: the entries after them are copied to the end of the log.
// If RaftGroup.Hold keeps some of the segments, it removes the others and returns ErrHeld.
func (l *Log) Erase(before uint32) error {
	l.saving.Lock()
	defer l.saving.Unlock()
	l.mu.Lock()
	l.retainFrom = before
	groups := slices.Clone(l.order)
	l.mu.Unlock()
	for _, g := range groups {
		if err := l.carryForward(g, before); err != nil {
			return err
		}
	}
	entries := l.oldestEntries()
	if err := l.Sync(); err != nil {
		return err
	}
	if err := l.dropSegments(entries); err != nil {
		return err
	}
	if entries < before {
		return fmt.Errorf("raftlog: erase: %s holds entries that are not in a checkpoint yet", segmentName(entries))
	}
	if err := l.removeFreeBefore(before); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if oldest := l.segments[0].seq; oldest < before {
		return fmt.Errorf("%w, from %s on", ErrHeld, segmentName(oldest))
	}
	return nil
}

// carryLimit bounds what carryForward copies of one group, because appends wait meanwhile.
const carryLimit = 8 << 20

// carryForward appends the entries after a group's checkpoint again, if they begin before
// that segment. A group without a quorum cannot apply its last entries, and would otherwise
// keep the segments of all groups. The copy is one frame, so a crash keeps it or the original.
func (l *Log) carryForward(g *RaftGroup, before uint32) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed != nil {
		return l.failed
	}
	first := g.checkpoint.Index + 1
	if g.last < first || g.spans[g.findSpan(first)].at.seg >= before {
		return nil
	}
	ents, err := g.readEntries(first, math.MaxUint64, carryLimit)
	if errors.Is(err, errMoved) || l.failed != nil {
		return l.failed // Erase reports entries that stay behind
	}
	if err != nil || uint64(len(ents)) != g.last+1-first {
		return err
	}
	return l.append([]Update{{Group: g.id, Entries: ents}})
}

// removeFreeBefore removes the files of those segments that a failed reuse left behind, and
// makes the earlier removals durable.
func (l *Log) removeFreeBefore(before uint32) error {
	names, err := l.disk.List()
	if err != nil {
		return fmt.Errorf("raftlog: list directory: %w", err)
	}
	old := slices.DeleteFunc(classify(names).free, func(name string) bool { return name >= freeName(before) })
	if err := l.removeFree(old); err != nil {
		return err
	}
	if err := l.disk.Sync(); err != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.fail(fmt.Errorf("raftlog: sync directory: %w", err))
	}
	return nil
}
