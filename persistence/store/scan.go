package store

import (
	"bytes"
	"fmt"
	"math"
)

// Scan calls fn for each row whose key begins with prefix, ascending, from the
// key from on (from the first, when it is nil), until fn returns false. Key and
// value are valid during the call only and must not be modified; fn must not
// change the store.
func (s *Store) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	if bytes.Compare(from, prefix) < 0 {
		from = prefix
	}
	var m merge
	m.upper.seek(s.live, prefix, from)
	if s.frozen != nil {
		m.lower.seek(s.frozen.rows, prefix, from)
	}
	if !s.empty {
		if s.replayed {
			s.cfg.Metrics.loopScans.Inc()
		}
		var err error
		if m.below, err = s.iterate(&pager{}, math.MaxUint64, prefix, from); err != nil {
			return err
		}
		defer m.below.Close()
	}
	return s.scanMerged(&m, fn)
}

// eachRecent calls fn for the rows and tombstones that the overlays hold under a prefix.
func (s *Store) eachRecent(prefix []byte, fn func(r row, key []byte)) {
	var m merge
	m.upper.seek(s.live, prefix, prefix)
	if s.frozen != nil {
		m.lower.seek(s.frozen.rows, prefix, prefix)
	}
	for c := m.first(); c.ok; c = m.first() {
		fn(c.row, c.key)
		m.pass(c.key)
	}
}

// merge walks the layers side by side.
type merge struct {
	upper, lower cursor
	below        *pagedIterator // nil: nothing is there
}

// first returns the overlay cursor with the lower key, the live one if both are equal.
func (m *merge) first() *cursor {
	if m.lower.ok && (!m.upper.ok || bytes.Compare(m.lower.key, m.upper.key) < 0) {
		return &m.lower
	}
	return &m.upper
}

func (s *Store) scanMerged(m *merge, fn func(key, value []byte) bool) error {
	var buf []byte
	for {
		c := m.first()
		if m.below != nil && m.below.Valid() {
			item := m.below.Item()
			if !c.ok || bytes.Compare(item.Key(), c.key) < 0 {
				var err error
				if buf, err = item.ValueCopy(buf[:0]); err != nil {
					return fmt.Errorf("store: scan: %w", err)
				}
				value, err := s.verifyValue(item.Key(), buf)
				if err != nil {
					return fmt.Errorf("store: scan: %w", err)
				}
				if !fn(item.Key(), value) {
					return nil
				}
				m.below.Next()
				continue
			}
		}
		if !c.ok {
			return nil
		}
		if c.row.state != dead && !fn(c.key, c.row.value) {
			return nil
		}
		m.pass(c.key)
	}
}

// pass advances every layer that is at key. key aliases one layer's buffer, so all comparisons
// come first.
func (m *merge) pass(key []byte) {
	below := m.below != nil && m.below.Valid() && bytes.Equal(m.below.Item().Key(), key)
	lower := m.lower.ok && bytes.Equal(m.lower.key, key)
	upper := m.upper.ok && bytes.Equal(m.upper.key, key)
	if below {
		m.below.Next()
	}
	if lower {
		m.lower.next()
	}
	if upper {
		m.upper.next()
	}
}
