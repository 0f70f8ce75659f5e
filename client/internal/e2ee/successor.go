package e2ee

import (
	"slices"
	"strings"
)

// ForSuccessor returns the records to pass to Open for the user's next device in the same store.
// That device sends the messages that this one has queued, so it must know who has had keys,
// and which groups are encrypted. The TypeScript SDK selects the same prefixes.
func (m *Machine) ForSuccessor() []Record {
	var records []Record
	for _, key := range slices.Concat(m.env.store.keys(prefixPeer), m.env.store.keys(prefixGroup)) {
		records = append(records, Record{Key: key, Value: m.env.store.records[key]})
	}
	return records
}

// inherit reduces a former device's records to its contacts' pins and HadKeys. Its ticks mean
// nothing here, and the user's own account may be a new one.
func (dr *directory) inherit() {
	for _, key := range dr.env.store.keys(prefixPeer) {
		user := strings.TrimPrefix(key, prefixPeer)
		switch p := dr.peer(user); {
		case !dr.encrypts(user) || user == dr.env.self.User:
			dr.env.store.delete(key)
		case p.Key == nil:
			dr.env.store.put(key, peerRecord{HadKeys: true})
		default:
			p.Since, p.Devices = dr.env.tick(), nil
			dr.env.store.put(key, p)
		}
	}
}
