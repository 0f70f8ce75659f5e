package e2ee

// The TypeScript SDK pays for each call and each write, so it passes entries and items in batches.

// ReceiveAll is Receive for several entries. It stops when it is Congested, and returns how many it has taken.
// Those that need no decryption come out of Next as Plain, in their turn.
func (m *Machine) ReceiveAll(entries []Incoming) (taken int) {
	for i, in := range entries {
		if m.Congested(in) {
			return i
		}
		if !m.Receive(in) {
			m.ready.emit(Item{Entry: &in, Protection: Plain})
		}
	}
	return len(entries)
}

// Peek returns up to n of the items that Next will return. It returns none only if Next would.
func (m *Machine) Peek(n int) []Item {
	items := []Item{}
	if m.Next() == nil {
		return items
	}
	for _, key := range m.ready.keys[:min(n, len(m.ready.keys))] {
		var item Item
		if !m.env.store.get(key, &item) {
			break
		}
		items = append(items, item)
	}
	return items
}
