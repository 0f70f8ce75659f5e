package e2ee

import (
	"slices"
	"strings"
)

// ForSuccessor returns the records to pass to Open for the user's next device in the same store.
// That device sends the messages that this one has queued, so it must know whose keys are pinned,
// and which groups are encrypted. The TypeScript SDK selects the same prefixes.
func (m *Machine) ForSuccessor() []Record {
	var records []Record
	for _, key := range slices.Concat(m.env.store.keys(prefixPeer), m.env.store.keys(prefixGroup)) {
		records = append(records, Record{Key: key, Value: m.env.store.records[key]})
	}
	return records
}

// inherit reduces a former device's records to the pins of its contacts. Its ticks mean nothing
// here, and the user's own account may be a new one.
func (dr *directory) inherit() {
	for _, key := range dr.env.store.keys(prefixPeer) {
		user := strings.TrimPrefix(key, prefixPeer)
		if p := dr.peer(user); p.Key == nil || user == dr.env.self.User {
			dr.env.store.delete(key)
		} else {
			p.Since, p.Devices = dr.env.tick(), nil
			dr.env.store.put(key, p)
		}
	}
}
