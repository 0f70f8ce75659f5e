package vault

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

const path = "/v1/vault"

// remote is the vault as the server has it. Without a Header there is none.
type remote struct {
	Header  header   `json:"header"`
	Media   []string `json:"media"`
	Version number   `json:"version"`
}

// fetch gets the vault into j.remote, or fails the job.
func (j *job) fetch(then func()) {
	m := j.m
	m.stale = false
	j.call(Call{Method: "GET", Path: path}, func(a Answer) {
		j.remote = remote{}
		switch {
		case a.Code == "" && json.Unmarshal(a.Body, &j.remote) == nil && len(j.remote.Header) > 0:
		case a.Code == "not_found":
			m.absent(true)
		default:
			m.stale = true
			clear(m.files.failed) // they may have failed for the same reason
			j.fail(unavailable(a.Message))
			return
		}
		m.fetchedAt = m.now()
		then()
	})
}

// open fetches the vault, and opens it if the device has its key. If it has not, it asks the other
// devices once, because a new key may still be on its way.
func (j *job) open(then func()) {
	m := j.m
	j.fetch(func() {
		h := j.remote.Header
		if h == nil {
			then()
			return
		}
		m.present(!slices.ContainsFunc(m.state.Keys, func(k *dataKey) bool { return k.By == m.self.Device && bytes.Contains(h, k.Wrapped) }))
		devices, _ := m.devices()
		if m.unlock(h); m.state.Locked != errLocked || m.asked || len(devices) == 1 || !m.device.Status().Approved {
			then()
			return
		}
		m.asked = true
		m.share(shared{Want: true})
		j.await(keyWait, func() bool { return m.state.Keys.find(h.wrapped()) != nil }, func(bool) {
			m.unlock(h)
			then()
		})
	})
}

func (m *Machine) notify(change string) {
	m.device.Notify(e2ee.Notice{Type: Changed, User: m.self.User, Payload: []byte(change)})
}

// present notes that the server has a vault. It is news unless this device has made it or asked for it.
func (m *Machine) present(news bool) {
	s := &m.state
	if s.Exists {
		return
	}
	if news && s.Known {
		m.notify(Created)
	}
	s.Known, s.Exists, m.changed = true, true, true
}

// absent notes that the server has no vault.
func (m *Machine) absent(news bool) {
	s := &m.state
	if s.Exists && news {
		m.notify(Deleted)
	}
	if old := s.Manifest; old != nil {
		s.Keys = slices.DeleteFunc(s.Keys, func(k *dataKey) bool { return k.Vault == old.Vault })
		m.setManifest(nil)
		m.share(shared{})
	}
	if s.Exists || !s.Known {
		*s, m.changed = state{Known: true, Keys: s.Keys}, true
	}
	if !m.recording() {
		m.pending.removeUpTo(m.pending.last)
	}
}

// unlock opens a header with the device's keys, or sets Locked.
func (m *Machine) unlock(h header) {
	s := &m.state
	m.changed = true
	if s.Locked = h.check(); s.Locked != nil {
		return
	}
	k := s.Keys.find(h.wrapped())
	if k == nil {
		s.Locked = errLocked
	} else if v := h.open(m.self.User, k.Data); v == nil {
		s.Locked = errDamaged
	} else {
		m.accept(v, k)
	}
}

// accept makes v, which the server has under the key k, the device's manifest.
func (m *Machine) accept(v *manifest, k *dataKey) {
	s := &m.state
	first := !k.Used
	k.Used = true
	k.hold(v.Holders)
	current := s.Keys.current(v)
	m.repair = current.Generation > k.Generation
	if old := s.Manifest; old != nil && old.Vault != v.Vault {
		s.Keys = slices.DeleteFunc(s.Keys, func(k *dataKey) bool { return k.Vault == old.Vault })
	} else if old != nil && v.Serial < old.Serial {
		m.undoRollback(old, v)
	}
	if s.Public != nil && !bytes.Equal(s.Public, current.Lock.Public) && current.By != m.self.Device {
		m.notify(Replaced)
	}
	first = first || s.Manifest == nil
	s.Public, s.Locked, m.asked = current.Lock.Public, nil, false
	m.setManifest(v)
	if first { // this tells the others that the write has happened, and gives the key to later devices
		m.share(shared{})
	}
}

// undoRollback adds to v what the device's newer manifest had. The server may still have those files;
// the next round finds out, and applies their deletions to the older files again.
func (m *Machine) undoRollback(newer, v *manifest) {
	listed := v.uploads()
	for _, f := range newer.Files {
		if slices.Contains(listed, f.ID) {
			continue
		}
		v.Files = append(v.Files, f)
		if x := m.indexes[f.ID]; x != nil {
			m.add(x.Rules...)
			m.setIndex(f.ID, nil)
		}
	}
	v.Serial, m.repair, m.secretsSaved = newer.Serial, true, false
}
