package slab

import "github.com/rookery-im/rookery/internal/invariant"

// Index finds records by hash. It stores record numbers in open-addressed tables that are 3/8
// to 3/4 full, at 5 to 11 bytes per record. A table of partLen slots is split by the next hash
// bit instead of grown (extendible hashing), so no call moves more than 3/4 partLen numbers.
//
// The index stores no hashes: the caller keeps or recomputes them.
type Index struct {
	hashOf func(n uint32) uint32
	depth  uint     // the directory has 1<<depth entries
	dir    []uint32 // indexes into parts, not pointers, to save the collector work
	parts  []part
	used   int
}

// partLen bounds the work of one call: a split moves 384 numbers, whose records are scattered
// in memory. It is small because all parts fill up, and split, at about the same time.
const partLen = 512

const partMin = 16

// part is the table for the hashes that share their first depth bits.
type part struct {
	depth uint
	used  int
	slots []uint32 // 0 for none; a power of two long
}

// NewIndex returns an empty index. A record's hash must not change while it is in the index.
func NewIndex(hashOf func(n uint32) uint32) *Index {
	return &Index{hashOf: hashOf, dir: []uint32{0}, parts: []part{{slots: make([]uint32, partMin)}}}
}

// Len is how many numbers are in the index.
func (x *Index) Len() int { return x.used }

// of returns the part for a hash. The pointer is valid until the next split.
func (x *Index) of(hash uint32) *part { return &x.parts[x.dir[uint64(hash)<<x.depth>>32]] }

// Find returns the number of a record with that hash for which is returns true, or 0.
func (x *Index) Find(hash uint32, is func(n uint32) bool) uint32 {
	p := x.of(hash)
	mask := uint32(len(p.slots) - 1)
	for i := hash & mask; p.slots[i] != 0; i = (i + 1) & mask {
		if is(p.slots[i]) {
			return p.slots[i]
		}
	}
	return 0
}

// Add adds a number that is not in the index.
func (x *Index) Add(n uint32) {
	hash := x.hashOf(n)
	p := x.of(hash)
	for 4*(p.used+1) > 3*len(p.slots) {
		// The depth is bounded, or records of one hash would split for ever.
		if len(p.slots) < partLen || p.depth >= 24 {
			p.refill(p.slots, 2*len(p.slots), x.hashOf)
		} else {
			x.split(hash)
		}
		p = x.of(hash)
	}
	p.insert(hash, n)
	x.used++
}

func (p *part) insert(hash, n uint32) {
	mask := uint32(len(p.slots) - 1)
	i := hash & mask
	for p.slots[i] != 0 {
		i = (i + 1) & mask
	}
	p.slots[i] = n
	p.used++
}

func (p *part) refill(from []uint32, slots int, hashOf func(uint32) uint32) {
	p.slots, p.used = make([]uint32, slots), 0
	for _, n := range from {
		if n != 0 {
			p.insert(hashOf(n), n)
		}
	}
}

// split splits the part for a hash by the next bit. Hashes with that bit set go to a new part.
func (x *Index) split(hash uint32) {
	if x.of(hash).depth == x.depth {
		dir := make([]uint32, 2*len(x.dir))
		for i, p := range x.dir {
			dir[2*i], dir[2*i+1] = p, p
		}
		x.dir, x.depth = dir, x.depth+1
	}
	was := *x.of(hash)
	halves := [2]part{}
	for i := range halves {
		halves[i] = part{depth: was.depth + 1, slots: make([]uint32, partLen)}
	}
	for _, n := range was.slots {
		if n != 0 {
			h := x.hashOf(n)
			halves[h>>(31-was.depth)&1].insert(h, n)
		}
	}
	*x.of(hash) = halves[0]
	// A part's directory entries are adjacent.
	span := 1 << (x.depth - was.depth)
	first := int(uint64(hash)<<was.depth>>32) * span
	for i := span / 2; i < span; i++ {
		x.dir[first+i] = uint32(len(x.parts))
	}
	x.parts = append(x.parts, halves[1])
}

// Remove removes a number that is in the index.
func (x *Index) Remove(n uint32) {
	hash := x.hashOf(n)
	p := x.of(hash)
	mask := uint32(len(p.slots) - 1)
	i := hash & mask
	for p.slots[i] != n {
		invariant.Check(p.slots[i] != 0, "slab: record %d is not in the index", n)
		i = (i + 1) & mask
	}
	// Linear probing without tombstones: close the hole with what may move up.
	for j := (i + 1) & mask; p.slots[j] != 0; j = (j + 1) & mask {
		home := x.hashOf(p.slots[j]) & mask
		if (j-home)&mask >= (j-i)&mask {
			p.slots[i] = p.slots[j]
			i = j
		}
	}
	p.slots[i] = 0
	p.used--
	x.used--
}

// Bytes returns the memory that the tables use.
func (x *Index) Bytes() int {
	bytes := 4 * len(x.dir)
	for _, p := range x.parts {
		bytes += 4 * len(p.slots)
	}
	return bytes
}
