package session

import "github.com/rookery-im/rookery/internal/domain/limits"

// pools holds buffers for reuse, so that a message makes little garbage and an idle session
// holds nothing. Every session may need some in the same round, so the pools can grow large;
// trim shrinks them.
type pools struct {
	out       freeList[[]byte]
	bytes     int // of out
	arrays    freeList[[]pending]
	sequences freeList[*sequence]
}

// arrayLen is the length of pooled arrays. A session with more pending sends allocates its
// own.
const arrayLen = 8

// getBuffer returns a buffer for session.out.
func (p *pools) getBuffer() []byte {
	b, ok := p.out.take()
	if !ok {
		return make([]byte, 0, 1024)
	}
	p.bytes -= cap(b)
	return b
}

func (p *pools) putBuffer(b []byte) {
	if p.bytes+cap(b) <= limits.PooledBytes && p.out.put(b[:0]) {
		p.bytes += cap(b)
	}
}

// getArray returns an array for activity.pending.
func (p *pools) getArray() []pending {
	if array, ok := p.arrays.take(); ok {
		return array
	}
	return make([]pending, arrayLen)
}

func (p *pools) putArray(array []pending) {
	if len(array) == arrayLen {
		p.arrays.put(array)
	}
}

func (p *pools) getSequence() *sequence {
	v, ok := p.sequences.take()
	if !ok {
		return &sequence{}
	}
	*v = sequence{}
	return v
}

// trim is called at every sweep.
func (p *pools) trim() {
	p.out.trim()
	p.arrays.trim()
	p.sequences.trim()
	p.bytes = 0
	for _, b := range p.out.free {
		p.bytes += cap(b)
	}
}

// freeList is a bounded stack of reusable values.
type freeList[T any] struct {
	free  []T
	least int // the lowest len(free) since the last trim
}

func (s *freeList[T]) take() (v T, ok bool) {
	n := len(s.free) - 1
	if n < 0 {
		return v, false
	}
	v, s.free = s.free[n], s.free[:n]
	s.least = min(s.least, n)
	return v, true
}

// put returns false if the list is full.
func (s *freeList[T]) put(v T) bool {
	if len(s.free) >= limits.Pooled {
		return false
	}
	s.free = append(s.free, v)
	return true
}

// trim drops half of what was not needed since it was last called.
func (s *freeList[T]) trim() {
	n := len(s.free) - (s.least+1)/2
	clear(s.free[n:])
	s.free, s.least = s.free[:n], n
	if n == 0 {
		s.free = nil
	}
}
