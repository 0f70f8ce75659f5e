package store

import (
	"bytes"
	"strings"
	"unsafe"

	"github.com/tidwall/btree"

	"github.com/rookery-im/rookery/internal/invariant"
)

// bucketOverhead is what a bucket costs in memory besides its leaves' own.
const bucketOverhead = 256

// overlay is one generation of rows. Rows are found through a map of buckets,
// by the part of the key that Config.Split gives (a mailbox's rows), and ordered
// within their bucket; the index orders the buckets, and changes only when one
// begins. One tree of all rows costs several times as much per change once it
// holds 100,000 of them: each level is a cache miss.
type overlay struct {
	split   func(key []byte) int
	buckets map[string]*bucket
	index   btree.Map[string, *bucket]
	last    *bucket // the last one changed: a mutation changes several rows of one bucket
	bytes   int
	rows    int // tombstones included
	sharing
}

func newOverlay(split func([]byte) int) *overlay {
	return &overlay{split: split, buckets: make(map[string]*bucket)}
}

// bucketFor returns the bucket of a prefix, creating it if necessary.
func (o *overlay) bucketFor(prefix []byte) *bucket {
	if o.last != nil && o.last.generation == o.generation && o.last.prefix == view(prefix) {
		return o.last
	}
	b := o.buckets[view(prefix)]
	if b == nil {
		if len(o.buckets) > 0 && (len(prefix) == 0 || o.buckets[""] != nil) { // a Check allocates its arguments
			invariant.Check(false, "store: Split gives nothing for some keys, such as %x", prefix)
		}
		b = newBucketWithSlots(prefix)
		b.generation = o.generation
		o.buckets[b.prefix] = b
		o.index.Set(b.prefix, b)
		o.bytes += bucketOverhead + b.first[0].bytes()
	} else if b.generation != o.generation {
		b = o.own(b)
	}
	o.last = b
	return b
}

// get returns the row of a key.
func (o *overlay) get(key []byte) (row, bool) {
	n := o.split(key)
	if b := o.find(key[:n]); b != nil {
		if p, ok := b.find(key[n:]); ok {
			return b.at(p)
		}
	}
	return row{}, false
}

// put stores a value. The first put of a key in this generation decides whether it is fresh,
// because the lower layers have not changed since.
func (o *overlay) put(key, value []byte, as state) {
	n := o.split(key)
	b := o.bucketFor(key[:n])
	if p, ok := b.find(key[n:]); ok {
		o.replace(b, p, row{key[n:], value, joined(b.state(p), as)})
		return
	}
	o.insert(b, row{key[n:], value, as})
}

func (o *overlay) insert(b *bucket, r row) {
	o.bytes += b.insert(r)
	o.rows++
}

// replace replaces the row at a position. r must not alias this overlay's memory.
func (o *overlay) replace(b *bucket, p position, r row) {
	if !b.leaves[p.leaf].overwrite(p.row, r) {
		o.remove(b, p)
		o.insert(b, r)
	}
}

func (o *overlay) remove(b *bucket, p position) {
	o.bytes += b.remove(p)
	o.rows--
}

// delete deletes a row. A fresh row is dropped, and any other leaves a tombstone. absent
// decides about a row that is not in the overlay.
func (o *overlay) delete(key []byte, absent absence) (elided bool) {
	if absent == leaveNothing {
		if _, ok := o.get(key); !ok {
			return false
		}
	}
	n := o.split(key)
	b := o.bucketFor(key[:n])
	switch p, ok := b.find(key[n:]); {
	case !ok:
		o.insert(b, row{suffix: key[n:], state: dead})
	case b.state(p) == fresh:
		o.remove(b, p)
		return true
	default:
		o.replace(b, p, row{suffix: key[n:], state: dead})
	}
	return false
}

// absence is what to do about a row that an overlay does not hold.
type absence uint8

const (
	leaveTombstone absence = iota // a layer below may hold it: leave a tombstone
	leaveNothing                  // none does
)

// each calls fn for every row, ascending, until it returns false. The key is
// valid during the call only.
func (o *overlay) each(fn func(key []byte, r row) bool) {
	var c cursor
	for c.seek(o, nil, nil); c.ok; c.next() {
		if !fn(c.key, c.row) {
			return
		}
	}
}

// join merges a newer generation over this one and returns the result. The smaller one is
// copied into the larger.
func (o *overlay) join(newer *overlay) *overlay {
	if newer.rows <= o.rows {
		newer.each(func(key []byte, r row) bool {
			o.putOver(key, r)
			return true
		})
		return o
	}
	o.each(func(key []byte, r row) bool {
		newer.putUnder(key, r)
		return true
	})
	return newer
}

// putOver merges in a row of a newer generation.
func (o *overlay) putOver(key []byte, over row) {
	if over.state == dead {
		o.delete(key, leaveTombstone)
		return
	}
	o.put(key, over.value, over.state)
}

// putUnder merges in a row of an older generation.
func (o *overlay) putUnder(key []byte, under row) {
	b := o.bucketFor(key[:o.split(key)])
	switch p, ok := b.find(under.suffix); {
	case !ok:
		o.insert(b, under)
	case b.state(p) == dead && under.state == fresh:
		o.remove(b, p)
	default:
		b.leaves[p.leaf].own()
		b.leaves[p.leaf].slots[p.row].state = joined(under.state, b.state(p))
	}
}

// joined returns the state of a row that both generations hold. It is not for a fresh row that
// the newer one deleted.
func joined(older, newer state) state {
	switch {
	case newer == dead:
		return dead
	case older == fresh:
		return fresh
	default:
		return kept
	}
}

// clearFresh marks all fresh rows as kept, because some may be in Badger by now.
func (o *overlay) clearFresh() {
	for _, b := range o.buckets {
		b = o.own(b)
		for n := range b.leaves {
			l := &b.leaves[n]
			l.own()
			for i, s := range l.slots[:l.rows] {
				if s.state == fresh {
					l.slots[i].state = kept
				}
			}
		}
	}
}

// cursor iterates over the rows of an overlay that have a prefix.
type cursor struct {
	buckets btree.MapIter[string, *bucket]
	bucket  *bucket
	pos     position
	single  bool // the prefix is within one bucket
	prefix  []byte
	key     []byte // owned by the cursor
	row     row
	within  bool // the bucket has a row at the position
	ok      bool // and that row has the prefix
}

// seek moves to the first row at or after from, which must not be less than prefix.
func (c *cursor) seek(o *overlay, prefix, from []byte) {
	c.prefix = prefix
	n := o.split(prefix)
	if n > 0 && n <= len(prefix) {
		c.single = true
		if b := o.find(prefix[:n]); b != nil {
			c.enter(b, from)
		}
		return
	}
	c.buckets = o.index.Iter()
	// The bucket that from is in, or the one after.
	n = min(o.split(from), len(from))
	for ok := c.buckets.Seek(string(from[:n])); ok; ok = c.buckets.Next() {
		if c.enter(c.buckets.Value(), from); c.within {
			return
		}
	}
}

// enter moves to the bucket's first row at or after from.
func (c *cursor) enter(b *bucket, from []byte) {
	if n := min(len(b.prefix), len(c.prefix)); b.prefix[:n] != view(c.prefix[:n]) {
		c.ok, c.within = false, b.prefix > view(c.prefix) // a worker must not look into this bucket
		return
	}
	c.bucket, c.pos = b, position{len(b.leaves), 0}
	switch {
	case strings.HasPrefix(view(from), b.prefix):
		c.pos = b.from(from[len(b.prefix):])
	case b.prefix > view(from):
		c.pos = b.normalize(position{})
	}
	c.key = append(c.key[:0], b.prefix...)
	c.take()
}

func (c *cursor) next() {
	c.pos.row++
	c.pos = c.bucket.normalize(c.pos)
	c.take()
	for !c.within && !c.single && c.buckets.Next() {
		c.enter(c.buckets.Value(), nil)
	}
}

// take loads the row at the cursor's position, if any.
func (c *cursor) take() {
	c.ok = false
	if c.row, c.within = c.bucket.at(c.pos); c.within {
		c.key = append(c.key[:len(c.bucket.prefix)], c.row.suffix...)
		c.ok = bytes.HasPrefix(c.key, c.prefix)
	}
}

// view returns a string that aliases b.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
