package e2ee

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
)

// The plaintext of sent messages is kept within these limits, for devices that ask for it again.
const (
	sentRetention = 14 * 24 * time.Hour
	sentCount     = 2048
	sentBytes     = 8 << 20
)

// sentRecord is a message that was encrypted, or an internal one that is in the outbox.
type sentRecord struct {
	To       Conversation
	Kind     int32
	ReplyTo  string `json:",omitempty"`
	Payload  []byte
	Number   uint64
	SealedAt uint64 // the tick of its last encryption, or at which it was queued
	Expires  time.Time
	Requests map[string]int `json:",omitempty"` // how often each device has asked for it
	ResentAt time.Time      `json:",omitzero"`
	Accepted bool           `json:",omitempty"` // set only if it has Doubts
	Awaits   bool           `json:",omitempty"` // its confirmations are not overdue yet
	// Granted has the tick at which SendAgain allowed a user to have it.
	Granted map[string]uint64 `json:",omitempty"`
	// Doubts has the users whose ack may come from a device that cannot read it, each with the
	// devices that can. A user's confirmation ends the doubt.
	Doubts map[string][]uint32 `json:",omitempty"`

	// The machine sends internal messages by itself. The outbox has only their id and conversation,
	// so no payload of an application can be taken for one.
	Internal bool     `json:",omitempty"`
	Queued   bool     `json:",omitempty"` // it has no result yet
	Devices  []uint32 `json:",omitempty"` // the only devices of the recipient that it is for
	Theirs   bool     `json:",omitempty"` // it is for none of this user's other devices
	KeyOf    string   `json:",omitempty"` // the group whose sender key it carries
	Hint     bool     `json:",omitempty"`
	Repair   bool     `json:",omitempty"`
	Resends  string   `json:",omitempty"` // the id of the message that it carries
}

// sentRef is a sentRecord that may be pruned.
type sentRef struct {
	id      string
	number  uint64
	size    int
	expires time.Time
	doubts  bool
	due     time.Time // when a confirmation is overdue; zero if none is awaited
}

func (m *Machine) loadSent() {
	for _, key := range m.store.keys(prefixSent) {
		var r sentRecord
		if m.store.get(key, &r) && !r.Queued {
			m.sent = append(m.sent, sentRef{strings.TrimPrefix(key, prefixSent), r.Number, len(m.store.records[key]), r.Expires, len(r.Doubts) > 0, time.Time{}})
			if r.Awaits {
				m.sent[len(m.sent)-1].due = m.now().Add(confirmTime)
			}
			m.sentSize += len(m.store.records[key])
		}
	}
	slices.SortFunc(m.sent, func(a, b sentRef) int { return cmp.Compare(a.number, b.number) })
}

// saveSent stores a record, and makes room for it when it is a new message of the application.
func (m *Machine) saveSent(id string, r sentRecord) {
	_, known := m.store.records[prefixSent+id]
	if size := m.store.put(prefixSent+id, r); !known && !r.Queued {
		m.keep(sentRef{id, r.Number, size, r.Expires, len(r.Doubts) > 0, time.Time{}})
	} else if i := slices.IndexFunc(m.sent, func(ref sentRef) bool { return ref.id == id }); i >= 0 {
		if m.sent[i].doubts = len(r.Doubts) > 0; r.Awaits && m.sent[i].due.IsZero() {
			m.sent[i].due = m.now().Add(confirmTime)
		}
	}
}

func (m *Machine) keep(ref sentRef) {
	m.sent, m.sentSize = append(m.sent, ref), m.sentSize+ref.size
	for len(m.sent) > sentCount || m.sentSize > sentBytes {
		m.forget(m.sent[0])
		m.sent = m.sent[1:]
	}
}

func (m *Machine) forget(ref sentRef) {
	m.store.delete(prefixSent + ref.id)
	m.sentSize -= ref.size
}

func (m *Machine) pruneSent() {
	m.sent = slices.DeleteFunc(m.sent, func(ref sentRef) bool {
		if !m.now().After(ref.expires) {
			return false
		}
		m.forget(ref)
		return true
	})
}

func (m *Machine) sendControl(user string, devices []uint32, c control) {
	m.sendInternal(sentRecord{To: Conversation{User: user}, Devices: devices, Payload: toJSON(c)})
}

// sendRepair sends a control that has only ids to all of a user's approved devices. A device that is
// not approved may send one too.
func (m *Machine) sendRepair(user string, c control) {
	m.sendInternal(sentRecord{To: Conversation{User: user}, Theirs: true, Repair: true, Payload: toJSON(c)})
}

// sendInternal queues a message, and returns its canonical id.
func (m *Machine) sendInternal(r sentRecord) string {
	id := uuid.NewString()
	r.Internal, r.Queued, r.Kind, r.SealedAt = true, true, KindControl, m.tick()
	r.Expires = m.now().Add(sentRetention)
	m.saveSent(canonicalID(id), r)
	m.effects.Sends = append(m.effects.Sends, Outgoing{ID: id, To: r.To, Kind: KindControl})
	return canonicalID(id)
}

// Internal reports whether a message in the outbox is one of Effects.Sends.
func (m *Machine) Internal(id string) bool {
	var r struct{ Queued bool }
	return m.store.get(prefixSent+canonicalID(id), &r) && r.Queued
}

// Settle reports that a message has left the outbox, and whether the server accepted it.
func (m *Machine) Settle(id string, accepted bool) {
	id = canonicalID(id)
	delete(m.mismatches, id)
	var r sentRecord
	if !m.store.get(prefixSent+id, &r) {
		return
	}
	if r.KeyOf != "" {
		m.keySettled(r.KeyOf, id)
	}
	switch {
	// A lost sender key is not sent again, but its messages are. A large group's keys would displace them.
	case !accepted || r.Hint || r.Repair || r.KeyOf != "":
		m.store.delete(prefixSent + id)
	case r.Queued:
		r.Queued = false
		m.keep(sentRef{id, r.Number, m.store.put(prefixSent+id, r), r.Expires, false, time.Time{}})
	case len(r.Doubts) > 0:
		r.Accepted, r.Awaits = true, true
		m.saveSent(id, r)
		m.resolveDoubts(id, r, false)
	}
}
