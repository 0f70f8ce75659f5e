package store

import (
	"bytes"
	"fmt"

	"github.com/dgraph-io/badger/v4"
)

// View shows the rows as of the last completed checkpoint, whatever is written meanwhile. Each
// checkpoint has its own version, and Badger keeps the versions that an open View can see.
type View struct {
	s   *Store
	txn *badger.Txn
	ts  uint64
}

// View opens a View. It returns false until a checkpoint has completed since Open, because
// until then Badger may be ahead of the log's checkpoint. Call it on the loop.
func (s *Store) View() (*View, bool) {
	s.pins.Lock()
	defer s.pins.Unlock()
	if !s.completed.done {
		return nil, false
	}
	ts := s.completed.ts
	s.pinned[ts]++
	return &View{s: s, txn: s.db.NewTransactionAt(ts, false), ts: ts}, true
}

// Close releases the View. Call it once, from any goroutine, before the Store's Close.
func (v *View) Close() {
	v.txn.Discard()
	s := v.s
	s.pins.Lock()
	defer s.pins.Unlock()
	if s.pinned[v.ts]--; s.pinned[v.ts] == 0 {
		delete(s.pinned, v.ts)
	}
}

// Scan is like Store.Scan. Any goroutine may call it, one call at a time.
func (v *View) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	if bytes.Compare(from, prefix) < 0 {
		from = prefix
	}
	it, err := v.s.iterate(&pager{levels: v.s.tree.Levels}, v.ts, prefix, from)
	if err != nil {
		return err
	}
	defer it.Close()
	var buf []byte
	for ; it.Valid(); it.Next() {
		item := it.Item()
		if buf, err = item.ValueCopy(buf[:0]); err != nil {
			return fmt.Errorf("store: view: %w", err)
		}
		value, err := v.s.verifyValue(item.Key(), buf)
		if err != nil {
			return fmt.Errorf("store: view: %w", err)
		}
		if !fn(item.Key(), value) {
			return nil
		}
	}
	return nil
}

// complete records the version of a completed checkpoint.
func (s *Store) complete(ts uint64) {
	s.pins.Lock()
	defer s.pins.Unlock()
	s.completed.ts, s.completed.done = ts, true
}

// discard lets Badger drop the versions that neither the last checkpoint nor a
// view can see. It returns the oldest version that one of them sees.
func (s *Store) discard() uint64 {
	s.pins.Lock()
	defer s.pins.Unlock()
	ts := s.completed.ts
	for pinned := range s.pinned {
		ts = min(ts, pinned)
	}
	s.db.SetDiscardTs(ts)
	return ts
}
