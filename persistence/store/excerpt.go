package store

import (
	"bytes"
	"math"
	"slices"

	"github.com/dgraph-io/badger/v4"
)

// excerptGets is the most point reads of one excerpt that the cache is given.
const excerptGets = 4096

// excerpt reads rows off the loop, and notes them for the cache.
//
// It shows a row under its prefix correctly if the loop does not write that row meanwhile.
// That needs no lock and no retry: it has its own copy of the overlays' rows, and
// a checkpoint can change in Badger only the rows that this copy hides. Of other
// rows it shows what Badger has, which may be out of date.
type excerpt struct {
	s      *Store
	memory []excerptRow // of both overlays, ascending
	noDisk bool         // Badger was empty

	// For Cache.fill.
	epoch uint64
	gets  []excerptRow
	scans []scanResult // Badger's rows only
}

type excerptRow struct {
	key, value []byte
	deleted    bool
	stored     bool // read from Badger
}

// excerpt copies what the overlays hold under a prefix, unless that is nil. Call it on the loop.
func (s *Store) excerpt(prefix []byte) *excerpt {
	e := &excerpt{s: s, noDisk: s.empty, epoch: s.cache.epoch, gets: make([]excerptRow, 0, 12)}
	if prefix != nil {
		s.eachRecent(prefix, func(r row, key []byte) {
			both := slices.Concat(key, r.value)
			e.memory = append(e.memory, excerptRow{key: both[:len(key)], value: both[len(key):], deleted: r.state == dead})
		})
	}
	return e
}

// Get is like Store.Get.
func (e *excerpt) Get(key []byte) (value []byte, ok bool, err error) {
	r := excerptRow{deleted: true}
	if i, found := searchRows(e.memory, key); found {
		r = e.memory[i]
	} else if r.key = bytes.Clone(key); !e.noDisk {
		e.s.cfg.Metrics.workerGets.Inc()
		if r.value, ok, err = e.s.getStored(key); err != nil {
			return nil, false, err
		}
		r.deleted, r.stored = !ok, true
	}
	if len(e.gets) < excerptGets && len(r.value) <= cachedValueBytes {
		e.gets = append(e.gets, r)
	}
	return r.value, !r.deleted, nil
}

// Scan is like Store.Scan.
func (e *excerpt) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	result := scanResult{prefix: bytes.Clone(prefix), partial: from != nil}
	if bytes.Compare(from, prefix) < 0 {
		from = prefix
	}
	memory, more := rowsIn(e.memory, prefix, from), true
	emit := func(r excerptRow) { more = r.deleted || fn(r.key, r.value) }
	err := e.scanDisk(prefix, from, func(key, value []byte) bool {
		hidden := false
		for ; more && len(memory) > 0 && bytes.Compare(memory[0].key, key) <= 0; memory = memory[1:] {
			hidden = bytes.Equal(memory[0].key, key)
			emit(memory[0])
		}
		if more && !hidden {
			more = fn(key, value)
		}
		return result.add(key, value, more)
	})
	if err != nil {
		return err
	}
	for ; more && len(memory) > 0; memory = memory[1:] {
		emit(memory[0])
	}
	if more && !result.partial {
		e.scans = append(e.scans, result)
	}
	return nil
}

func searchRows(rows []excerptRow, key []byte) (i int, found bool) {
	return slices.BinarySearchFunc(rows, key, func(r excerptRow, key []byte) int { return bytes.Compare(r.key, key) })
}

// rowsIn returns the rows that have the prefix, from the key from on.
func rowsIn(rows []excerptRow, prefix, from []byte) []excerptRow {
	first, _ := searchRows(rows, from)
	end := first
	for end < len(rows) && bytes.HasPrefix(rows[end].key, prefix) {
		end++
	}
	return rows[first:end]
}

// scanDisk yields Badger's rows that have the prefix, from the key from on.
func (e *excerpt) scanDisk(prefix, from []byte, yield func(key, value []byte) bool) error {
	if e.noDisk {
		return nil
	}
	e.s.cfg.Metrics.workerScans.Inc()
	txn := e.s.db.NewTransactionAt(math.MaxUint64, false)
	defer txn.Discard()
	it := txn.NewIterator(badger.IteratorOptions{Prefix: prefix})
	defer it.Close()
	if err := e.s.guard.check(); err != nil {
		return err
	}
	it.Seek(from)
	return e.s.scanMerged(&merge{below: it}, yield)
}
