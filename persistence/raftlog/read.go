package raftlog

import (
	"cmp"
	"errors"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// errMoved means that the log changed during a read, which must begin again.
var errMoved = errors.New("raftlog: the entries have moved")

// readEntries reads entries from the segments, and then from the cached tail, up to hi or the
// end of the log. The caller holds log.mu, which is released while the disk is read.
func (g *RaftGroup) readEntries(lo, hi, maxSize uint64) ([]*raftpb.Entry, error) {
	var ents []*raftpb.Entry
	var size uint64
	for lo < min(hi, g.last+1) {
		read, err := g.readNext(lo, min(hi, g.last+1))
		if err != nil {
			return nil, err
		}
		for _, e := range read {
			size += entrySize(e)
			if size > maxSize && len(ents) > 0 {
				return ents, nil
			}
			ents = append(ents, e)
			lo++
		}
	}
	return ents, nil
}

// readNext returns the entries from lo on that are in the tail, or in one frame.
func (g *RaftGroup) readNext(lo, hi uint64) ([]*raftpb.Entry, error) {
	l, first := g.log, g.tailFirst()
	if lo >= first {
		return g.tail[lo-first : hi-first], nil
	}
	i := g.findSpan(lo)
	p, frames, rewrites := g.spans[i], l.frames, g.rewrites
	s := l.segment(p.at.seg)
	if s == nil || l.groups[g.id] != g { // by Close or Repair
		return nil, ErrClosed
	}
	hi = min(hi, first, g.spanEnd(i))
	l.mu.Unlock()
	l.cfg.Metrics.diskReads.Inc()
	ents, err := s.readSpan(frames, p, lo, hi)
	l.mu.Lock()
	switch {
	case g.rewrites != rewrites || lo < g.first() || l.segment(p.at.seg) != s:
		return nil, errMoved
	case err != nil:
		return nil, g.readFailed(g.findSpan(lo), err)
	}
	return ents, nil
}

// readFailed breaks the log, unless span i is only retained for followers.
func (g *RaftGroup) readFailed(i int, err error) error {
	if g.spanEnd(i) > g.checkpoint.Index+1 {
		return g.log.fail(err)
	}
	g.log.cfg.Logger.Error("cannot read retained Raft log entries; followers will get a snapshot instead. Check the disk", "group", g.id, "error", err)
	bad := g.spans[i].at.seg
	g.log.unreadable = max(g.log.unreadable, bad)
	for i < len(g.spans) && g.spans[i].at.seg == bad && g.spanEnd(i) <= g.checkpoint.Index+1 {
		i++
	}
	g.forget(i)
	return raft.ErrCompacted
}

// segment returns the open segment of that number, or nil.
func (l *Log) segment(seq uint32) *segment {
	i, ok := slices.BinarySearchFunc(l.segments, seq, func(s *segment, seq uint32) int { return cmp.Compare(s.seq, seq) })
	if !ok {
		return nil
	}
	return l.segments[i]
}

// readSpan reads the entries lo to hi-1 that the frame at p holds.
func (s *segment) readSpan(f frames, p span, lo, hi uint64) ([]*raftpb.Entry, error) {
	frame, err := s.read(f, headBytes, p.at.off)
	if err != nil {
		return nil, err
	}
	h, ok := f.readHead(frame, p.at)
	if !ok || uint64(p.at.off)+uint64(frameBytes(h.body)) > uint64(s.size) {
		return nil, s.damaged(p.at.off, "checksum mismatch in a record header")
	}
	if frame, err = s.read(f, frameBytes(h.body), p.at.off); err != nil {
		return nil, err
	}
	_, body, ok := f.readFrame(frame, p.at)
	if !ok {
		return nil, s.damaged(p.at.off, "checksum mismatch in a record")
	}
	u, ok := readUpdate(body)
	if !ok {
		return nil, s.damaged(p.at.off, "a record has a valid checksum but is malformed")
	}
	ents, ok := u.decode(nil, lo, hi)
	if !ok || uint64(len(ents)) != hi-lo {
		return nil, s.damaged(p.at.off, "a record has a valid checksum but lacks entries")
	}
	return ents, nil
}
