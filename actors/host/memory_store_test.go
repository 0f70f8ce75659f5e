package host

import (
	"bytes"
	"maps"
	"slices"
	"strings"
)

// memory is an in-memory store.
type memory struct {
	rows   map[string][]byte
	broken error
	known  map[string]struct{}
	strict func(key []byte) // called when PutNew writes a key that already exists

	reads, rowsRead int // calls of Get and Scan, and the rows that they have returned
}

func (m *memory) Put(key, value []byte) { m.rows[string(key)] = bytes.Clone(value) }

func (m *memory) PutNew(key, value []byte) {
	if m.strict != nil {
		if _, ok := m.known[string(key)]; ok {
			m.strict(key)
		}
		if m.known == nil {
			m.known = map[string]struct{}{}
		}
		m.known[string(key)] = struct{}{}
	}
	m.Put(key, value)
}

func (m *memory) Delete(key []byte) { delete(m.rows, string(key)) }

func (m *memory) Get(key []byte) ([]byte, bool, error) {
	m.reads, m.rowsRead = m.reads+1, m.rowsRead+1
	v, ok := m.rows[string(key)]
	return v, ok, m.broken
}

func (m *memory) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	if m.broken != nil {
		return m.broken
	}
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(m.rows)), func(k string) bool { return !strings.HasPrefix(k, string(prefix)) })
	slices.Sort(keys)
	m.reads++
	first, _ := slices.BinarySearch(keys, string(from))
	for _, k := range keys[first:] {
		if m.rowsRead++; !fn([]byte(k), m.rows[k]) {
			break
		}
	}
	return nil
}
