package raftlog

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const maxSegmentFile = 1<<32 - 1

// Open opens the log or creates one. It returns a [DamagedError] if durable data is corrupt,
// and [ErrLost] if a log that must exist is missing.
func Open(cfg Config) (*Log, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	cfg.SegmentBytes = (cfg.SegmentBytes + sector - 1) / sector * sector
	l := &Log{cfg: cfg, disk: cfg.Disk, groups: make(map[uint32]*RaftGroup), unlock: func() error { return nil }}
	if l.disk == nil && cfg.ReadOnly {
		l.disk = readOnlyDisk{&osDisk{path: cfg.Dir}}
	} else if l.disk == nil {
		dir, err := openDir(cfg.Dir)
		if err != nil {
			return nil, err
		}
		l.disk, l.unlock = dir, dir.Close
	}
	if err := l.open(cfg.Missing); err != nil {
		if errors.Is(err, ErrDamaged) {
			err = fmt.Errorf("open %s: %w", cfg.Dir, err) // a DamagedError names only the file
		}
		return nil, errors.Join(err, l.closeFiles(), l.unlock())
	}
	return l, nil
}

func (l *Log) open(missing Missing) error {
	names, err := l.disk.List()
	if err != nil {
		return fmt.Errorf("raftlog: list directory: %w", err)
	}
	found := classify(names)
	if !found.log {
		return l.openNew(found, missing)
	}
	f, err := l.disk.Open(logFile)
	if err != nil {
		return fmt.Errorf("raftlog: open %s: %w", logFile, err)
	}
	content, err := readAll(f, nil)
	if err != nil {
		return errors.Join(fmt.Errorf("raftlog: read %s: %w", logFile, err), f.Close())
	}
	m, begun, err := readMarks(f, content)
	switch {
	case err != nil:
		return errors.Join(err, f.Close())
	case !begun && missing == Refuse:
		return errors.Join(fmt.Errorf("%w: the file %s in %s is blank, but the node has other data. %s", ErrLost, logFile, l.cfg.Dir, recoveryAdvice), f.Close())
	case !begun:
		return errors.Join(f.Close(), l.recreate(found))
	}
	l.marks, l.frames = m, frames{m.log}
	l.free = nil
	if err := l.removeFree(found.free); err != nil {
		return err
	}
	return l.recover(found.segments)
}

// removeFree removes files that were kept for reuse. After a crash such a file may also have a
// segment's name, so it is only unlinked, never truncated.
func (l *Log) removeFree(names []string) error {
	for _, name := range names {
		if err := l.disk.Remove(name); err != nil {
			return fmt.Errorf("raftlog: remove %s: %w", name, err)
		}
	}
	return nil
}

// contents is what a log's directory holds.
type contents struct {
	log      bool
	segments []uint32 // ascending
	free     []string
	others   []string
}

func classify(names []string) contents {
	var c contents
	for _, name := range names {
		seq, ok := parseSegment(name)
		switch {
		case ok:
			c.segments = append(c.segments, seq)
		case name == logFile:
			c.log = true
		case strings.HasSuffix(name, freeSuffix):
			c.free = append(c.free, name)
		case name != "lost+found":
			c.others = append(c.others, name)
		}
	}
	slices.Sort(c.segments)
	return c
}

func (l *Log) openNew(found contents, missing Missing) error {
	switch {
	case len(found.segments)+len(found.free) > 0:
		return &DamagedError{File: logFile, Reason: "the file is missing, but there are segments"}
	case len(found.others) > 0:
		return fmt.Errorf("%w: %s holds %q but no log. Check that this is the right data directory", ErrLost, l.cfg.Dir, found.others[0])
	case missing == Refuse:
		return fmt.Errorf("%w: %s is empty, but the node has other data. If the files were moved, move them back. %s", ErrLost, l.cfg.Dir, recoveryAdvice)
	}
	return l.create()
}

// recreate starts over after an interrupted create, which can only have written an empty first
// segment.
func (l *Log) recreate(found contents) error {
	damaged := &DamagedError{File: logFile, Reason: "there is no sync mark, but there are segments in use"}
	if len(found.segments) > 1 {
		return damaged
	}
	for _, seq := range found.segments {
		f, err := l.disk.Open(segmentName(seq))
		if err != nil {
			return fmt.Errorf("raftlog: open %s: %w", segmentName(seq), err)
		}
		b, err := readAll(f, nil)
		if err = errors.Join(err, f.Close()); err != nil {
			return fmt.Errorf("raftlog: read %s: %w", segmentName(seq), err)
		}
		if seq != 1 || len(b) > sector && !isZero(b[sector:]) {
			return damaged
		}
		if err := removeFile(l.disk, segmentName(seq)); err != nil {
			return err
		}
	}
	if err := removeFile(l.disk, logFile); err != nil {
		return err
	}
	return l.create()
}

// create creates a log. It writes the first sync mark last; from then on the log counts as
// existing.
func (l *Log) create() error {
	var id [8]byte
	if _, err := rand.Read(id[:]); err != nil {
		return fmt.Errorf("raftlog: choose an id: %w", err)
	}
	l.frames.log = binary.LittleEndian.Uint64(id[:])
	f, err := l.disk.Create(logFile, logBytes)
	if err != nil {
		return fmt.Errorf("raftlog: create %s: %w", logFile, err)
	}
	l.marks = &marks{file: f, log: l.frames.log}
	if _, err := f.WriteAt(encodeIdentity(l.frames.log), 0); err != nil {
		return fmt.Errorf("raftlog: write %s: %w", logFile, err)
	}
	if err := errors.Join(f.Sync(), l.disk.Sync()); err != nil {
		return fmt.Errorf("raftlog: sync %s: %w", logFile, err)
	}
	s, err := createSegment(l.disk, l.frames.log, 1, uint32(l.cfg.SegmentBytes))
	if err != nil {
		return err
	}
	l.segments = []*segment{s}
	l.synced = position{s.seq, s.end}
	if err := l.marks.writeBoth(l.synced); err != nil {
		return err
	}
	l.cfg.Metrics.segments.Set(1)
	l.cfg.Logger.Info("Raft log created", "dir", l.cfg.Dir)
	return nil
}
