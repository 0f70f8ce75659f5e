package store

import (
	"slices"

	"github.com/rookery-im/rookery/internal/invariant"
)

// sharing lets workers read an overlay as it was, without a lock. While one of them may be reading
// a bucket, the loop changes a copy of it, and of each leaf that it touches.
type sharing struct {
	generation uint64           // counts the calls of share
	scopes     map[string]scope // by prefix
	width      int              // the length of each prefix
}

// scope is a prefix that workers read.
type scope struct {
	readers    int
	generation uint64 // of the latest
}

// share returns an overlay whose rows under the prefix stay as they are now, until unshare.
func (o *overlay) share(prefix string) *overlay {
	if o.scopes == nil {
		o.scopes = map[string]scope{}
	}
	invariant.Check(len(o.scopes) == 0 || len(prefix) == o.width, "store: reads under prefixes of different lengths")
	o.generation++
	o.scopes[prefix], o.width = scope{o.scopes[prefix].readers + 1, o.generation}, len(prefix)
	return &overlay{split: o.split, index: *o.index.Copy()}
}

func (o *overlay) unshare(prefix string) {
	if s := o.scopes[prefix]; s.readers > 1 {
		o.scopes[prefix] = scope{s.readers - 1, s.generation}
	} else {
		delete(o.scopes, prefix)
	}
}

// find returns the bucket of a prefix, or nil. The result of share has only the index.
func (o *overlay) find(prefix []byte) *bucket {
	if o.buckets != nil {
		return o.buckets[view(prefix)]
	}
	b, _ := o.index.Get(view(prefix))
	return b
}

// own returns a bucket that may be changed: b, or a copy that takes its place.
func (o *overlay) own(b *bucket) *bucket {
	if len(o.scopes) > 0 && (len(b.prefix) < o.width || b.generation < o.scopes[b.prefix[:o.width]].generation) {
		old := b
		b = newBucket([]byte(old.prefix))
		b.leaves = append(b.leaves[:0], old.leaves...)
		for i := range b.leaves {
			b.leaves[i].shared = true
		}
		o.index.Delete(old.prefix) // the key points into the old bucket
		o.index.Set(b.prefix, b)
		o.buckets[b.prefix] = b
	}
	b.generation = o.generation
	return b
}

// own must precede each change to a leaf.
func (l *leaf) own() {
	if l.shared {
		l.slots, l.data, l.shared = cloneWithCap(l.slots), cloneWithCap(l.data), false
	}
}

func cloneWithCap[T any](s []T) []T { return slices.Clone(s[:cap(s)])[:len(s):cap(s)] }
