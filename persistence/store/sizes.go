package store

import (
	"context"
	"math"
	"sync"

	"github.com/dgraph-io/badger/v4/fb"
	"github.com/dgraph-io/badger/v4/y"
)

// openStores are the stores that share one Metrics.
type openStores struct {
	mu     sync.RWMutex // held for reading while a store is measured, so that Close cannot unmap its tables
	stores map[*Store]bool
}

func (o *openStores) add(s *Store) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stores[s] = true
}

func (o *openStores) remove(s *Store) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.stores, s)
}

// tableBytes sums the tables' sizes at each metrics scrape, because Badger flushes and compacts at any time. It must
// not call DB.Tables, which reads each table's memory-mapped index. A page fault in that read would stall the garbage
// collector, and therefore the event loops.
func (o *openStores) tableBytes() (size float64) {
	o.mu.RLock()
	defer o.mu.RUnlock()
	for s := range o.stores {
		for _, level := range s.db.Levels() {
			size += float64(level.Size)
		}
	}
	return size
}

// SampleTables calls visit with the first key and the size of each block of the tables, until ctx ends. A block has about
// 4 KiB, and may hold deleted rows. SampleTables reads only the tables' indexes. Any goroutine may call it, even after Close.
func (s *Store) SampleTables(ctx context.Context, visit func(key []byte, bytes int64)) {
	open := s.cfg.Metrics.open
	open.mu.RLock()
	defer open.mu.RUnlock()
	if !open.stores[s] {
		return
	}

	var p pager
	var block fb.BlockOffset
	lowest := y.KeyWithTs([]byte{0}, math.MaxUint64)
	for _, level := range s.tree.Levels {
		for _, t := range level.Hold(nil, lowest, math.MaxInt) {
			if ctx.Err() == nil {
				index := p.index(t)
				for i := range index.OffsetsLength() {
					index.Offsets(&block, i)
					visit(y.ParseKey(block.KeyBytes()), int64(block.Len()))
				}
			}
			_ = t.DecrRef() // the error is ignored for the same reason as in pager.eachTable
		}
	}
}
