package raftlog

import (
	"math"
	"slices"
)

// hold is the last entry that a follower has, or will have once its snapshot is installed. It
// includes the term because Raft asks for that, and the entry itself may be gone.
type hold struct{ index, term uint64 }

// Hold keeps the entries after index, beyond Config.RetainBytes and in spite of Erase. It
// replaces the group's previous hold, and index 0 only ends that. It returns false and changes
// nothing if the entries are gone. The log itself ends a hold that exceeds Config.HoldBytes.
func (g *RaftGroup) Hold(index uint64) bool {
	g.log.mu.Lock()
	defer g.log.mu.Unlock()
	switch {
	case index == 0:
		g.hold = hold{}
	case index+1 < g.first() || index > g.last:
		return false
	default:
		g.hold = hold{index, g.term(index)}
	}
	return true
}

func (g *RaftGroup) held() bool { return g.hold.index != 0 }

// holdBytes may wait for the disk, so call it without mu.
func (l *Log) holdBytes() int64 {
	if l.cfg.HoldBytes == nil {
		return math.MaxInt64
	}
	return l.cfg.HoldBytes()
}

// droppable returns how many of the first n segments the group's hold lets go. It ends a hold
// that needs more than limit bytes of them, or one that is unreadable.
func (g *RaftGroup) droppable(n int, limit int64) int {
	l, next := g.log, g.findSpan(g.hold.index+1)
	if !g.held() || g.hold.index >= g.last || next < 0 {
		return n
	}
	seq := g.spans[next].at.seg
	from := slices.IndexFunc(l.segments[:n], func(s *segment) bool { return s.seq == seq })
	if from < 0 {
		return n
	}
	for _, s := range l.segments[from:n] {
		limit -= int64(s.size)
	}
	if limit < 0 || seq <= l.unreadable {
		g.hold = hold{}
		return n
	}
	return from
}

// endHolds ends every group's hold.
func (l *Log) endHolds() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range l.order {
		g.hold = hold{}
	}
}
