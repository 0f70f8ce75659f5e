package store

import (
	"bytes"
	"slices"
	"sort"
)

// bucket holds the rows whose keys start with prefix. Only large mailboxes have more than one
// leaf. The first leaf and a short prefix are stored inline.
type bucket struct {
	prefix string
	leaves []leaf // in order; only a single one may be empty
	name   [48]byte
	first  [1]leaf

	generation uint64 // of its overlay, at the last change; see sharing
}

// leafOverhead is the memory that each additional leaf adds to its bucket, including spare
// capacity.
const leafOverhead = 88

func newBucket(prefix []byte) *bucket { return new(bucket).init(prefix) }

// newBucketWithSlots puts the first slots into the same allocation. Most buckets of an overlay need no more.
func newBucketWithSlots(prefix []byte) *bucket {
	var x struct {
		bucket
		slots [firstSlots]slot
	}
	x.first[0].slots = x.slots[:0]
	return x.init(prefix)
}

func (b *bucket) init(prefix []byte) *bucket {
	b.prefix, b.leaves = view(append(b.name[:0], prefix...)), b.first[:]
	return b
}

// position is a row's position in a bucket.
type position struct {
	leaf, row int
}

// leafOf returns the only leaf that can hold the suffix.
func (b *bucket) leafOf(suffix []byte) int {
	if len(b.leaves) == 1 {
		return 0
	}
	head := headOf(suffix)
	return sort.Search(len(b.leaves)-1, func(n int) bool {
		next := &b.leaves[n+1]
		if h := next.slots[0].head; h != head {
			return h > head
		}
		return bytes.Compare(next.suffix(0), suffix) > 0
	})
}

// find finds the row with the suffix.
func (b *bucket) find(suffix []byte) (p position, ok bool) {
	p.leaf = b.leafOf(suffix)
	p.row, ok = b.leaves[p.leaf].find(suffix)
	return p, ok
}

func (b *bucket) state(p position) state { return b.leaves[p.leaf].slots[p.row].state }

// insert inserts a row with a new suffix, and returns the bucket's growth in bytes.
func (b *bucket) insert(r row) (grown int) {
	size := recordSize(r.suffix, r.value)
	n := b.leafOf(r.suffix)
	for !b.leaves[n].fits(size) {
		if l := &b.leaves[n]; n+1 < len(b.leaves) && b.leaves[n+1].fits(size) && l.from(r.suffix) == int(l.rows) {
			n++ // it falls between the two; otherwise each descending key would get its own leaf
			break
		}
		var more int
		n, more = b.split(n, r.suffix)
		grown += more
	}
	l := &b.leaves[n]
	grown -= l.bytes()
	l.insert(r)
	return grown + l.bytes()
}

// split splits a full leaf and returns the leaf for the suffix. Entries arrive in ascending
// order, so a suffix in the upper half becomes the split point: the lower leaf stays full and
// the upper one starts with it.
func (b *bucket) split(n int, suffix []byte) (its, grown int) {
	l := b.leaves[n]
	rows, at := int(l.rows), l.from(suffix)
	cut := max(at, rows/2)
	lower, upper := l, leaf{}
	switch cut {
	case 0:
		lower, upper = upper, lower
	case rows:
	case at: // the lower leaf is unlikely to grow again
		lower, upper = l.copied(0, cut, cut, l.size(0, cut)), l.packed(cut, rows)
	default:
		lower, upper = l.packed(0, cut), l.packed(cut, rows)
	}
	b.leaves[n] = lower
	b.leaves = slices.Insert(b.leaves, n+1, upper)
	b.first[0] = leaf{} // it has moved
	if at == cut && cut > 0 {
		n++
	}
	return n, lower.bytes() + upper.bytes() - l.bytes() + leafOverhead
}

// remove removes a row and returns the bucket's growth in bytes, which is never positive.
func (b *bucket) remove(p position) (grown int) {
	l := &b.leaves[p.leaf]
	grown -= l.bytes()
	if l.rows == 1 && len(b.leaves) > 1 {
		b.leaves = slices.Delete(b.leaves, p.leaf, p.leaf+1)
		return grown - leafOverhead
	}
	l.remove(p.row)
	return grown + l.bytes()
}

// from returns the position of the first row at or after the suffix.
func (b *bucket) from(suffix []byte) position {
	n := b.leafOf(suffix)
	return b.normalize(position{n, b.leaves[n].from(suffix)})
}

// normalize moves a position past the end of a leaf to the start of the next.
func (b *bucket) normalize(p position) position {
	if p.leaf < len(b.leaves) && p.row >= int(b.leaves[p.leaf].rows) {
		return position{p.leaf + 1, 0}
	}
	return p
}

// at returns the row at a position, or false after the last row.
func (b *bucket) at(p position) (row, bool) {
	if p.leaf >= len(b.leaves) {
		return row{}, false
	}
	return b.leaves[p.leaf].row(p.row), true
}

// shrink repacks a leaf that is mostly spare memory, and returns the bucket's growth in bytes.
func (b *bucket) shrink(n int) (grown int) {
	const worthwhile = 256
	if l := &b.leaves[n]; cap(l.data) > 2*int(l.used)+worthwhile {
		grown = -l.bytes()
		*l = l.packed(0, int(l.rows))
		grown += l.bytes()
	}
	return grown
}
