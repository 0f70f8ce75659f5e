package e2ee

// readyQueue holds the Items for Next.
type readyQueue struct {
	env *env

	keys []string // of their records, in order
}

func (q *readyQueue) notify(n Notice) { q.emit(Item{Notice: &n}) }

func (q *readyQueue) emit(item Item) {
	key := tickKey(prefixReady, q.env.tick())
	q.env.store.put(key, item)
	q.keys = append(q.keys, key)
}

// Next returns the next item for the application, or nil. It returns the same one until Take.
func (m *Machine) Next() *Item {
	for len(m.ready.keys) > 0 {
		if item := (&Item{}); m.env.store.get(m.ready.keys[0], item) {
			return item
		}
		m.Take()
	}
	return nil
}

// Take reports that the application has handled the item of Next.
func (m *Machine) Take() {
	if len(m.ready.keys) > 0 {
		m.env.store.delete(m.ready.keys[0])
		m.ready.keys = m.ready.keys[1:]
	}
}
