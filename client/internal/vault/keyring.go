package vault

import (
	"bytes"
	"encoding/json"
	"slices"
)

// keysKept bounds the ring. Earlier keys open a vault that a restore of the server has rolled back.
const keysKept = 32

// dataKey encrypts the manifest. It reaches other devices only through package e2ee and the recovery
// key, never under an earlier data key, which an unlinked device may have.
type dataKey struct {
	Vault      string `json:"vault"`
	Generation uint64 `json:"generation"`
	Data       []byte `json:"data"`
	Wrapped    []byte `json:"wrapped"`
	Lock       lock   `json:"lock"`
	// By is the device that made it.
	By uint32 `json:"by"`
	// Used means that a header had it. A key is stored and shared before that, in case its maker
	// vanishes right after the write.
	Used bool `json:"used,omitempty"`
	// Holders are the devices that may have it.
	Holders []uint32 `json:"holders"`
}

// hold adds holders, and reports whether one was new.
func (k *dataKey) hold(devices []uint32) (added bool) {
	for _, d := range devices {
		if !slices.Contains(k.Holders, d) {
			k.Holders, added = append(k.Holders, d), true
		}
	}
	return added
}

// keyring has the data keys that the device knows, in the order in which it learned them.
type keyring []*dataKey

func (r keyring) find(wrapped []byte) *dataKey {
	if i := slices.IndexFunc(r, func(k *dataKey) bool { return bytes.Equal(k.Wrapped, wrapped) }); i >= 0 {
		return r[i]
	}
	return nil
}

// current returns the only key under which a device writes a vault, or nil. Because it is the
// newest, a server that replays an old header cannot bring an old key back into use.
func (r keyring) current(v *manifest) (newest *dataKey) {
	for _, k := range r {
		if v != nil && k.Vault == v.Vault && k.Used && (newest == nil || k.Generation >= newest.Generation) {
			newest = k
		}
	}
	return newest
}

// learn adds a key to the ring, or what is new about it, and returns the ring's copy.
func (m *Machine) learn(k *dataKey) *dataKey {
	s := &m.state
	m.changed = true
	if known := s.Keys.find(k.Wrapped); known != nil {
		known.Used = known.Used || k.Used
		known.hold(k.Holders)
		return known
	}
	if len(s.Keys) >= keysKept {
		oldest := 0
		if s.Keys[0] == m.key() {
			oldest = 1
		}
		s.Keys = slices.Delete(s.Keys, oldest, oldest+1)
	}
	s.Keys = append(s.Keys, k)
	return k
}

// key returns the current data key, or nil.
func (m *Machine) key() *dataKey { return m.state.Keys.current(m.state.Manifest) }

// newKey makes, stores and shares a data key.
func (m *Machine) newKey(v *manifest, l lock, holders []uint32) *dataKey {
	k := &dataKey{Vault: v.Vault, Generation: v.Generation + 1, Data: random(keySize), Lock: l, By: m.self.Device, Holders: holders}
	for _, other := range m.state.Keys {
		k.Generation = max(k.Generation, other.Generation+1)
	}
	k.Wrapped = l.wrap(k.Data)
	m.share(shared{Keys: keyring{m.learn(k)}})
	return k
}

// shared is what the user's devices tell each other. A device that gets one fetches the vault.
type shared struct {
	Keys keyring `json:"keys,omitempty"`
	// Want asks for the current key.
	Want bool `json:"want,omitempty"`
	// Nonce keeps a repetition from being dropped as one.
	Nonce []byte `json:"nonce"`
}

// share adds the current key, because a device that is approved later gets only the last value.
func (m *Machine) share(s shared) {
	if k := m.key(); k != nil {
		s.Keys = append(s.Keys, k)
	}
	s.Nonce = random(8)
	m.device.Share(toJSON(s))
}

// exchangeKeys takes what the other devices have shared, and notes that they may have every key.
func (m *Machine) exchangeKeys() {
	for _, value := range m.device.Shared() {
		var s shared
		if json.Unmarshal(value, &s) != nil {
			continue
		}
		for _, k := range s.Keys {
			if k != nil && len(k.Data) == keySize && len(k.Wrapped) == wrappedSize && len(k.Lock.Public) == keySize {
				m.learn(k)
			}
		}
		if s.Want && m.active() {
			m.share(shared{})
		}
		m.stale, m.retryAt = true, m.now()
	}
	if len(m.state.Keys) == 0 {
		return
	}
	if devices, current := m.devices(); current {
		for _, k := range m.state.Keys {
			m.changed = k.hold(devices) || m.changed
		}
	}
}

// devices returns the user's approved devices, and whether that list is current.
func (m *Machine) devices() ([]uint32, bool) {
	siblings, current := m.device.Siblings()
	return append(slices.Clone(siblings), m.self.Device), current
}

func subset(part, whole []uint32) bool {
	return !slices.ContainsFunc(part, func(d uint32) bool { return !slices.Contains(whole, d) })
}
