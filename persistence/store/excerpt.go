package store

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/dgraph-io/badger/v4"
)

// An excerpt reads ahead up to this much of Badger with its first seek. That is all
// of a typical user, whose scans then cost no further seek.
const (
	readAheadRows  = 64
	readAheadBytes = 64 << 10
)

// excerpt reads the rows under one prefix off the loop, with one Badger iterator.
//
// It is correct only if the loop writes no row under the prefix while it is in use.
// Then it needs no lock and no retry: it has its own copy of the overlays' rows, and
// a checkpoint can change in Badger only the rows that this copy hides.
type excerpt struct {
	s      *Store
	prefix []byte
	memory []excerptRow // of both overlays, ascending
	noDisk bool         // Badger was empty

	// Set by the first Scan.
	txn   *badger.Txn
	it    *badger.Iterator
	ahead []excerptRow // Badger's rows from the prefix on, ascending
	rest  []byte       // the first key that is not in ahead; nil if there is none
}

type excerptRow struct {
	key, value []byte
	deleted    bool
}

// excerpt copies what the overlays hold under a prefix. Call it on the loop.
func (s *Store) excerpt(prefix []byte) *excerpt {
	e := &excerpt{s: s, prefix: prefix, noDisk: s.empty}
	var m merge
	m.upper.seek(s.live, prefix, prefix)
	if s.frozen != nil {
		m.lower.seek(s.frozen.rows, prefix, prefix)
	}
	for c := m.first(); c.ok; c = m.first() {
		both := slices.Concat(c.key, c.row.value)
		e.memory = append(e.memory, excerptRow{both[:len(c.key)], both[len(c.key):], c.row.state == dead})
		m.pass(c.key)
	}
	return e
}

func (e *excerpt) close() {
	if e.it != nil {
		e.it.Close()
		e.txn.Discard()
	}
}

// Scan is like Store.Scan, for a prefix that begins with the excerpt's. Fn must not
// call Scan.
func (e *excerpt) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	if bytes.Compare(from, prefix) < 0 {
		from = prefix
	}
	memory, more := rowsIn(e.memory, prefix, from), true
	emit := func(r excerptRow) { more = r.deleted || fn(r.key, r.value) }
	err := e.scanDisk(prefix, from, func(disk excerptRow) bool {
		hidden := false
		for ; more && len(memory) > 0 && bytes.Compare(memory[0].key, disk.key) <= 0; memory = memory[1:] {
			hidden = bytes.Equal(memory[0].key, disk.key)
			emit(memory[0])
		}
		if more && !hidden {
			emit(disk)
		}
		return more
	})
	if err != nil {
		return fmt.Errorf("store: scan: %w", err)
	}
	for ; more && len(memory) > 0; memory = memory[1:] {
		emit(memory[0])
	}
	return nil
}

// rowsIn returns the rows that have the prefix, from the key from on.
func rowsIn(rows []excerptRow, prefix, from []byte) []excerptRow {
	first, _ := slices.BinarySearchFunc(rows, from, func(r excerptRow, key []byte) int { return bytes.Compare(r.key, key) })
	end := first
	for end < len(rows) && bytes.HasPrefix(rows[end].key, prefix) {
		end++
	}
	return rows[first:end]
}

// scanDisk yields Badger's rows and tombstones: first those read ahead, then the rest.
func (e *excerpt) scanDisk(prefix, from []byte, yield func(excerptRow) bool) error {
	if e.noDisk {
		return nil
	}
	if e.it == nil {
		if err := e.readAhead(); err != nil {
			return err
		}
	}
	if err := e.s.guard.check(); err != nil {
		return err
	}
	for _, r := range rowsIn(e.ahead, prefix, from) {
		if !yield(r) {
			return nil
		}
	}
	if bytes.Compare(from, e.rest) < 0 {
		from = e.rest
	}
	if e.rest == nil || !bytes.HasPrefix(from, prefix) {
		return nil
	}
	return e.walk(prefix, from, yield)
}

func (e *excerpt) readAhead() error {
	// With AllVersions the iterator shows tombstones. Otherwise a scan of one kind of
	// row would walk over every deleted row of the next kind to find its end.
	e.txn = e.s.db.NewTransactionAt(math.MaxUint64, false)
	e.it = e.txn.NewIterator(badger.IteratorOptions{Prefix: e.prefix, AllVersions: true})
	size := 0
	return e.walk(e.prefix, e.prefix, func(r excerptRow) bool {
		if len(e.ahead) == readAheadRows || size >= readAheadBytes {
			e.rest = r.key
			return false
		}
		e.ahead, size = append(e.ahead, r), size+len(r.value)
		return true
	})
}

// walk yields the newest version of each key that has the prefix, from the key from on.
func (e *excerpt) walk(prefix, from []byte, yield func(excerptRow) bool) error {
	var r excerptRow
	for e.it.Seek(from); e.it.ValidForPrefix(prefix); e.it.Next() {
		item := e.it.Item()
		if bytes.Equal(item.Key(), r.key) {
			continue // an older version
		}
		r = excerptRow{key: item.KeyCopy(nil), deleted: item.IsDeletedOrExpired()}
		if !r.deleted {
			stored, err := item.ValueCopy(nil)
			if err != nil {
				return err
			}
			if r.value, err = e.s.verifyValue(r.key, stored); err != nil {
				return err
			}
		}
		if !yield(r) {
			return nil
		}
	}
	return nil
}
