package raftlog

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// spare is the next segment while it is being prepared.
type spare struct {
	done    chan struct{}
	begun   uint32 // the current segment's end when preparation started
	reused  bool   // its file was another segment's
	pace    pace
	segment *segment // after done
	err     error    // after done
}

// wait blocks until the preparation has succeeded or failed.
func (sp *spare) wait() {
	sp.pace.expedite()
	<-sp.done
}

func (sp *spare) finished() bool {
	select {
	case <-sp.done:
		return true
	default:
		return false
	}
}

// wanted reports whether to prepare the next segment now: when s is half full, and again an
// eighth of a segment after a failure.
func (sp *spare) wanted(s *segment) bool {
	if sp == nil {
		return s.end > s.size/2
	}
	return sp.finished() && sp.err != nil && s.end > sp.begun+s.size/8
}

var sealBytes = uint32(frameBytes(1 + 5))

// write finishes the frames in buf and writes them to the current segment, or to a new one if
// they do not fit. It returns their position.
func (l *Log) write() (position, error) { return l.writeTo(anySegment) }

// target selects whether a write may go to the current segment.
type target bool

const (
	anySegment  target = false
	nextSegment target = true
)

func (l *Log) writeTo(to target) (position, error) {
	if len(l.buf) > limits.LogWrite {
		return position{}, fmt.Errorf("%w: %d bytes", ErrTooLarge, len(l.buf))
	}
	s := l.segments[len(l.segments)-1]
	state, err := l.beginSegment(s)
	if err == nil && (to == nextSegment || uint64(s.end)+uint64(len(l.buf))+uint64(sealBytes) > uint64(s.size)) {
		s, state, err = l.roll(s, state)
	}
	if err != nil {
		return position{}, l.fail(err)
	}
	base := position{s.seq, s.end}
	l.frames.finish(l.buf, base, l.synced)
	if l.image, err = s.write(l.frames, l.buf, s.end, l.image); err != nil {
		return position{}, l.fail(fmt.Errorf("raftlog: write to %s: %w", segmentName(s.seq), err))
	}
	if cap(l.image) > keptBuffer {
		l.image = nil
	}
	s.end += uint32(len(l.buf))
	l.cfg.Metrics.appends.Inc()
	l.cfg.Metrics.appendedBytes.Add(float64(len(l.buf)))
	if l.spare.wanted(s) {
		l.prepare(s)
	} else if l.spare != nil {
		l.spare.pace.follow(s.end - l.spare.begun)
	}
	return position{base.seg, base.off + uint32(state)}, nil
}

// beginSegment puts the state frame before what is in buf, if s is empty. It
// returns the size of that frame.
func (l *Log) beginSegment(s *segment) (int, error) {
	if s.end != segmentHeader {
		return 0, nil
	}
	groups := make([]groupState, len(l.order))
	for i, g := range l.order {
		groups[i] = g.state()
	}
	b, err := appendState(openFrame(nil), groups)
	if err != nil {
		return 0, fmt.Errorf("raftlog: encode state: %w", err)
	}
	b = closeFrame(b, 0)
	l.buf = slices.Concat(b, l.buf)
	return len(b), nil
}

// roll seals s and continues in the next segment. An empty segment that is too small for buf
// gets only a seal.
func (l *Log) roll(s *segment, state int) (*segment, int, error) {
	if state == 0 {
		var err error
		if state, err = l.beginSegment(&segment{end: segmentHeader}); err != nil {
			return nil, 0, err
		}
	}
	next, err := l.nextSegment(s.seq+1, len(l.buf))
	if err != nil {
		return nil, 0, err
	}
	seal := closeFrame(appendSeal(openFrame(nil), next.seq), 0)
	l.frames.finish(seal, position{s.seq, s.end}, l.synced)
	if l.image, err = s.write(l.frames, seal, s.end, l.image); err != nil {
		return nil, 0, errors.Join(fmt.Errorf("raftlog: seal %s: %w", segmentName(s.seq), err), next.file.Close())
	}
	s.end += uint32(len(seal))
	l.segments = append(l.segments, next)
	l.cfg.Metrics.segments.Set(float64(len(l.segments)))
	return next, state, nil
}

// prepare starts creating the segment after s, so that the round that needs it does not wait
// for the disk.
func (l *Log) prepare(s *segment) {
	sp := &spare{done: make(chan struct{}), begun: s.end, reused: len(l.free) > 0}
	produce := l.maker(s.seq+1, &sp.pace)
	if l.spare != nil {
		produce = l.retrying(s.seq+1, produce)
	}
	l.spare = sp
	l.cfg.Spawn(func() {
		defer close(sp.done)
		sp.segment, sp.err = produce()
		if sp.err != nil {
			l.cfg.Logger.Error("cannot create the next Raft log segment; writes will stop when the current one is full. Check the disk and its free space", "error", sp.err)
		}
	})
}

// maker returns a function that creates a segment of the usual size, reusing a free file if
// there is one.
func (l *Log) maker(seq uint32, p *pace) func() (*segment, error) {
	size := uint32(l.cfg.SegmentBytes)
	n := len(l.free)
	if n == 0 {
		return func() (*segment, error) { return createSegment(paced(l.disk, p), l.frames.log, seq, size) }
	}
	free := l.free[n-1]
	l.free = l.free[:n-1]
	return func() (*segment, error) { return reuseSegment(l.disk, l.frames.log, free, seq, size) }
}

// retrying wraps produce so that it first removes the file of a failed attempt.
func (l *Log) retrying(seq uint32, produce func() (*segment, error)) func() (*segment, error) {
	return func() (*segment, error) {
		if err := removeFile(l.disk, segmentName(seq)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		return produce()
	}
}

// nextSegment returns an empty segment that can hold n bytes of frames.
func (l *Log) nextSegment(seq uint32, n int) (*segment, error) {
	size := segmentHeader + n + int(sealBytes)
	if sp := l.spare; sp != nil {
		l.spare = nil
		sp.wait()
		if sp.err != nil { // the disk may have been full for a moment
			next, err := l.retrying(seq, func() (*segment, error) { return l.makeSegment(seq, size) })()
			if err != nil {
				err = errors.Join(sp.err, err)
			}
			return next, err
		}
		if size <= int(sp.segment.size) {
			return sp.segment, nil
		}
		if err := errors.Join(sp.segment.file.Close(), removeFile(l.disk, segmentName(seq))); err != nil {
			return nil, err
		}
	}
	return l.makeSegment(seq, size)
}

func (l *Log) makeSegment(seq uint32, size int) (*segment, error) {
	if size <= int(capacity(uint32(l.cfg.SegmentBytes))) {
		return l.maker(seq, nil)()
	}
	return createSegment(l.disk, l.frames.log, seq, uint32(fileBytes(size)))
}
