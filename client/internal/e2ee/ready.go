package e2ee

func (m *Machine) notify(n Notice) { m.emit(Item{Notice: &n}) }

func (m *Machine) emit(item Item) {
	key := tickKey(prefixReady, m.tick())
	m.store.put(key, item)
	m.ready = append(m.ready, key)
}

// Next returns the next item for the application, or nil. It returns the same one until Take.
func (m *Machine) Next() *Item {
	for len(m.ready) > 0 {
		if item := (&Item{}); m.store.get(m.ready[0], item) {
			return item
		}
		m.Take()
	}
	return nil
}

// Take reports that the application has handled the item of Next.
func (m *Machine) Take() {
	if len(m.ready) > 0 {
		m.store.delete(m.ready[0])
		m.ready = m.ready[1:]
	}
}
