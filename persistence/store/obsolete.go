package store

import (
	"bytes"
	"fmt"
	"iter"
	"math"

	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
)

// version is one entry of a table.
type version struct {
	table *table.Table
	key   []byte // valid until the iterator moves
	ts    uint64
	value y.ValueStruct // points into the table
}

// deleteBit is Badger's mark of a tombstone.
const deleteBit = 1

func (v version) tombstone() bool { return v.value.Meta&deleteBit != 0 }

// versions yields a table's entries in the order of their keys and then newest first. It starts
// at the newest version of key that is not above ts.
func versions(t *table.Table, key []byte, ts uint64) iter.Seq[version] {
	return func(yield func(version) bool) {
		it := t.NewIterator(table.NOCACHE)
		defer func() { _ = it.Close() }() // only the last reference can fail, and the level has that
		for it.Seek(y.KeyWithTs(key, ts)); it.Valid(); it.Next() {
			if !yield(version{t, y.ParseKey(it.Key()), y.ParseTs(it.Key()), it.Value()}) {
				return
			}
		}
	}
}

// verdict says what may happen to a version.
type verdict uint8

const (
	needed   verdict = iota
	hiding           // a tombstone that must go with its key, but still hides a version in another table
	obsolete         // its value must go
	deleted          // its key must go too
)

// inspection finds the obsolete versions of one table.
type inspection struct {
	table      *table.Table
	others     []run
	upTo       uint64 // no reader sees an earlier state
	keyMayStay func([]byte) bool
	rest       func() // is called between versions

	pager  pager
	latest version // of the last key judged, up to upTo
	damage error   // if set, the versions yielded may be incomplete
}

// newestElsewhere returns the newest version of a key in the other tables, above one ts and up to another.
func (n *inspection) newestElsewhere(key []byte, above, upTo uint64) (newest version, found bool) {
	hash := y.Hash(key)
	for _, r := range n.others {
		for _, t := range r.within(key, key) {
			if t.MaxVersion() <= above || !n.pager.mayHave(t, y.KeyWithTs(key, upTo), hash) {
				continue
			}
			for v := range versions(t, key, upTo) {
				if v.ts > above && bytes.Equal(v.key, key) {
					newest, found, above = v, true, v.ts
				}
				break
			}
		}
	}
	return newest, found
}

// judge must be given the versions of a key newest first.
func (n *inspection) judge(v version) verdict {
	if v.ts > n.upTo {
		return needed
	}
	if !bytes.Equal(v.key, n.latest.key) {
		key := append(n.latest.key[:0], v.key...)
		n.latest = v
		if newer, found := n.newestElsewhere(v.key, v.ts, n.upTo); found {
			n.latest = newer
		}
		n.latest.key = key
	}
	keyGoes := n.latest.tombstone() && (len(v.key) > maxKey || !n.keyMayStay(v.key))
	switch {
	case n.latest.ts > v.ts:
		if _, err := verifiedBlock(n.latest); err != nil { // a damaged key must not hide another row
			n.damage = err
			return needed
		}
	case !v.tombstone():
		return needed
	default:
		if _, hides := n.newestElsewhere(v.key, 0, v.ts-1); hides && keyGoes {
			return hiding
		} else if hides {
			return needed
		}
	}
	if keyGoes {
		return deleted
	}
	return obsolete
}

// all yields every version of the table's rows.
func (n *inspection) all(yield func(version, verdict) bool) {
	var entries uint32
	for v := range versions(n.table, firstKey(n.table), math.MaxUint64) {
		n.rest()
		if entries++; !isFiller(v.key) && !yield(v, n.judge(v)) {
			return
		}
	}
	if entries != n.table.KeyCount() {
		n.damage = fmt.Errorf("%w: %s has %d of its %d entries", ErrDamaged, n.table.Filename(), entries, n.table.KeyCount())
	}
}

// changedSince yields the versions of the keys that other tables have written after ts. It reads
// only the blocks that have them.
func (n *inspection) changedSince(ts uint64) iter.Seq2[version, verdict] {
	return func(yield func(version, verdict) bool) {
		for newer := range n.writtenSince(ts) {
			n.rest()
			if !n.pager.mayHave(n.table, y.KeyWithTs(newer.key, math.MaxUint64), y.Hash(newer.key)) {
				continue
			}
			for v := range versions(n.table, newer.key, math.MaxUint64) {
				if !bytes.Equal(v.key, newer.key) {
					break
				}
				// Only the latest of several changes yields the key.
				if verdict := n.judge(v); n.latest.ts == newer.ts && !yield(v, verdict) {
					return
				}
			}
		}
	}
}

// writtenSince yields the other tables' versions after ts, within this table's range of keys.
func (n *inspection) writtenSince(ts uint64) iter.Seq[version] {
	first, last := firstKey(n.table), lastKey(n.table)
	return func(yield func(version) bool) {
		for _, r := range n.others {
			for _, t := range r {
				if t.MaxVersion() <= ts {
					continue
				}
				n.pager.beforeRange(t, n.table)
				for v := range versions(t, first, math.MaxUint64) {
					if bytes.Compare(v.key, last) > 0 {
						break
					}
					if v.ts > ts && v.ts <= n.upTo && !isFiller(v.key) && !yield(v) {
						return
					}
				}
			}
		}
	}
}
