package store

import (
	"bytes"
	"math"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/y"
)

// A scan loads this many blocks ahead at first, and more as it goes on.
const firstBlocks, mostBlocks = 2, 64

// pagedIterator is an iterator of Badger that stays behind a pager. It skips tombstones and other
// versions itself, because Badger would pass any number of blocks with them in one call.
type pagedIterator struct {
	*badger.Iterator
	pager  *pager
	prefix []byte
	ts     uint64 // later versions are not seen
	last   []byte // the last key whose version was found
	blocks int
	until  []byte // see beforeScan
}

// iterate returns an iterator at the first row from a key on. The caller must close it.
func (s *Store) iterate(p *pager, ts uint64, prefix, from []byte) (*pagedIterator, error) {
	it := &pagedIterator{pager: p, prefix: prefix, ts: ts, blocks: firstBlocks}
	it.until = p.beforeScan(prefix, y.KeyWithTs(from, math.MaxUint64), it.blocks)
	it.Iterator = s.db.NewTransactionAt(math.MaxUint64, false).NewIterator(badger.IteratorOptions{Prefix: prefix, AllVersions: true})
	if err := s.guard.check(); err != nil {
		it.Close()
		return nil, err
	}
	it.Seek(from)
	it.skip()
	return it, nil
}

// Next moves to the next row.
func (it *pagedIterator) Next() {
	it.Iterator.Next()
	it.skip()
}

func (it *pagedIterator) skip() {
	for ; it.Valid(); it.Iterator.Next() {
		item := it.Item()
		if it.until != nil && bytes.Compare(item.Key(), y.ParseKey(it.until)) >= 0 {
			it.blocks = min(2*it.blocks, mostBlocks)
			it.until = it.pager.beforeScan(it.prefix, y.KeyWithTs(item.Key(), item.Version()), it.blocks)
		}
		if item.Version() <= it.ts && !bytes.Equal(item.Key(), it.last) {
			if it.last = item.KeyCopy(it.last); !item.IsDeletedOrExpired() {
				return
			}
		}
	}
}
