package store

import (
	"bytes"
	"slices"
	"sort"
)

// bucket holds the rows whose keys begin with prefix. All but those of big
// mailboxes have one leaf, which lies in the bucket itself, as a short prefix does.
type bucket struct {
	prefix string
	leaves []leaf // in order; only a single one may be empty
	name   [32]byte
	first  [1]leaf
}

// leafOverhead is what a further leaf takes of its bucket, with room for more.
const leafOverhead = 80

func newBucket(prefix []byte) *bucket {
	b := &bucket{}
	b.prefix, b.leaves = view(append(b.name[:0], prefix...)), b.first[:]
	return b
}

// place is a position in a bucket.
type place struct {
	leaf, row int
}

// leafOf the suffix: the only one that may hold it.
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

// find the row of a suffix.
func (b *bucket) find(suffix []byte) (p place, ok bool) {
	p.leaf = b.leafOf(suffix)
	p.row, ok = b.leaves[p.leaf].find(suffix)
	return p, ok
}

func (b *bucket) state(p place) state { return b.leaves[p.leaf].slots[p.row].state }

// insert a row whose suffix is not there, and say by how many bytes the bucket has grown.
func (b *bucket) insert(r row) (grown int) {
	room := roomFor(r.suffix, r.value)
	n := b.leafOf(r.suffix)
	for !b.leaves[n].takes(room) {
		if l := &b.leaves[n]; n+1 < len(b.leaves) && b.leaves[n+1].takes(room) && l.from(r.suffix) == int(l.rows) {
			n++ // it stands between the two; else each of descending keys would get a leaf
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

// split a leaf that has no room for a suffix, and say which one is for that now. Entries
// come in ascending order, so one that belongs into the upper half is where the cut is made:
// the leaf stays as full as it is, and the next one begins with it.
func (b *bucket) split(n int, suffix []byte) (its, grown int) {
	l := b.leaves[n]
	rows, at := int(l.rows), l.from(suffix)
	cut := max(at, rows/2)
	lower, upper := l, leaf{}
	switch cut {
	case 0:
		lower, upper = upper, lower
	case rows:
	default:
		lower, upper = l.packed(0, cut, 0), l.packed(cut, rows, 0)
	}
	b.leaves[n] = lower
	b.leaves = slices.Insert(b.leaves, n+1, upper)
	b.first[0] = leaf{} // it has moved
	if at == cut && cut > 0 {
		n++
	}
	return n, lower.bytes() + upper.bytes() - l.bytes() + leafOverhead
}

// remove a row, and say by how many bytes the bucket has grown: none, or less.
func (b *bucket) remove(p place) (grown int) {
	l := &b.leaves[p.leaf]
	grown -= l.bytes()
	if l.rows == 1 && len(b.leaves) > 1 {
		b.leaves = slices.Delete(b.leaves, p.leaf, p.leaf+1)
		return grown - leafOverhead
	}
	l.remove(p.row)
	return grown + l.bytes()
}

// from is the place of the first row whose suffix is not less.
func (b *bucket) from(suffix []byte) place {
	n := b.leafOf(suffix)
	return b.settle(place{n, b.leaves[n].from(suffix)})
}

// settle a place that may be behind the last row of its leaf.
func (b *bucket) settle(p place) place {
	if p.leaf < len(b.leaves) && p.row >= int(b.leaves[p.leaf].rows) {
		return place{p.leaf + 1, 0}
	}
	return p
}

// at is the row at a place; false behind the last.
func (b *bucket) at(p place) (row, bool) {
	if p.leaf >= len(b.leaves) {
		return row{}, false
	}
	return b.leaves[p.leaf].row(p.row), true
}
