// Package small has a map for the state of actors, most of whose maps have one entry.
package small

// Map holds one entry inline. A Go map takes two allocations and the space of eight entries for its
// first, which an actor would pay each time it wakes. The zero value is empty.
type Map[K comparable, V any] struct {
	key   K
	value V
	used  bool // key and value are an entry
	rest  map[K]V
}

// Lookup returns the value of a key, and whether it has one.
func (m *Map[K, V]) Lookup(key K) (V, bool) {
	if m.used && m.key == key {
		return m.value, true
	}
	value, ok := m.rest[key]
	return value, ok
}

// Get returns the value of a key, or the zero value.
func (m *Map[K, V]) Get(key K) V {
	value, _ := m.Lookup(key)
	return value
}

// Set adds or replaces an entry.
func (m *Map[K, V]) Set(key K, value V) {
	switch {
	case m.Len() == 0, m.used && m.key == key:
		m.key, m.value, m.used = key, value, true
	case m.rest == nil:
		m.rest = map[K]V{key: value}
	default:
		m.rest[key] = value
	}
}

// Delete removes the entry of a key, if there is one.
func (m *Map[K, V]) Delete(key K) {
	if m.used && m.key == key {
		*m = Map[K, V]{rest: m.rest}
	} else if delete(m.rest, key); len(m.rest) == 0 {
		m.rest = nil
	}
}

// Len is the number of entries.
func (m *Map[K, V]) Len() int {
	if m.used {
		return len(m.rest) + 1
	}
	return len(m.rest)
}

// All iterates over the entries in no fixed order. The map may change meanwhile, as a Go map may.
func (m *Map[K, V]) All(yield func(K, V) bool) {
	if m.used && !yield(m.key, m.value) {
		return
	}
	for key, value := range m.rest {
		if !yield(key, value) {
			return
		}
	}
}

// Keys is like All, without the values.
func (m *Map[K, V]) Keys(yield func(K) bool) {
	m.All(func(key K, _ V) bool { return yield(key) })
}
