package e2ee

import (
	"bytes"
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
	// The deletions for former members are counted apart, because one deletion may have a copy for a whole group.
	formerCount = 8192
)

// sentRecord is a message that was encrypted, or an internal one that is in the outbox.
type sentRecord struct {
	To       Conversation
	Kind     int32
	ReplyTo  string `json:",omitempty"`
	Payload  []byte
	Mentions []string `json:",omitempty"`
	Lifetime Lifetime `json:",omitzero"`
	Number   uint64
	SealedAt uint64 // the tick of its last encryption, or at which it was queued
	Expires  time.Time
	Requests map[string]int `json:",omitempty"` // how often each device has asked for it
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
	OnlyIDs  bool     `json:",omitempty"` // see hasOnlyIDs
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
	// former marks a deletion for a former member.
	former bool
}

func (r sentRecord) ref(id string, size int) sentRef {
	return sentRef{id: id, number: r.Number, size: size, expires: r.Expires, doubts: len(r.Doubts) > 0, former: r.OnlyIDs}
}

// sentLog keeps the messages that were sent, and queues the machine's own.
type sentLog struct {
	env *env

	refs   []sentRef // oldest first
	former int       // how many of refs are deletions for former members
	size   int       // of the other refs
}

func (sl *sentLog) load() {
	for _, key := range sl.env.store.keys(prefixSent) {
		var r sentRecord
		if sl.env.store.get(key, &r) && !r.Queued {
			sl.add(r.ref(strings.TrimPrefix(key, prefixSent), len(sl.env.store.records[key])))
			if r.Awaits {
				sl.refs[len(sl.refs)-1].due = sl.env.now().Add(confirmTime)
			}
		}
	}
	slices.SortFunc(sl.refs, func(a, b sentRef) int { return cmp.Compare(a.number, b.number) })
}

// save stores a record, and makes room for it when it is a new message of the application.
func (sl *sentLog) save(id string, r sentRecord) {
	_, known := sl.env.store.records[prefixSent+id]
	if size := sl.env.store.put(prefixSent+id, r); !known && !r.Queued {
		sl.keep(r.ref(id, size))
	} else if i := slices.IndexFunc(sl.refs, func(ref sentRef) bool { return ref.id == id }); i >= 0 {
		if sl.refs[i].doubts = len(r.Doubts) > 0; r.Awaits && sl.refs[i].due.IsZero() {
			sl.refs[i].due = sl.env.now().Add(confirmTime)
		}
	}
}

func (sl *sentLog) keep(ref sentRef) {
	sl.add(ref)
	for sl.former > formerCount || len(sl.refs)-sl.former > sentCount || sl.size > sentBytes {
		i := slices.IndexFunc(sl.refs, func(old sentRef) bool { return old.former == (sl.former > formerCount) })
		sl.forget(sl.refs[i])
		sl.refs = slices.Delete(sl.refs, i, i+1)
	}
}

func (sl *sentLog) add(ref sentRef) {
	sl.refs = append(sl.refs, ref)
	if ref.former {
		sl.former++
	} else {
		sl.size += ref.size
	}
}

func (sl *sentLog) forget(ref sentRef) {
	sl.env.store.delete(prefixSent + ref.id)
	if ref.former {
		sl.former--
	} else {
		sl.size -= ref.size
	}
}

// empty removes the content of a deleted message and of its edits. Their records stay, so that a device
// which could not decrypt them still gets an answer, and can replace its placeholders.
func (sl *sentLog) empty(to Conversation, target string) {
	id := canonicalID(target)
	for _, ref := range slices.Clone(sl.refs) {
		var r sentRecord
		concerned := ref.id == id || bytes.Contains(sl.env.store.records[prefixSent+ref.id], []byte(target))
		if !concerned || !sl.env.store.get(prefixSent+ref.id, &r) || r.To != to {
			continue
		}
		switch {
		case ref.id == id && r.Kind != KindControl:
			r.Kind, r.ReplyTo, r.Payload, r.Mentions = kindText, "", nil, nil
		case r.targetOf("edit") == target:
			r.Payload, r.Mentions = []byte(`{"edit":{}}`), nil
		}
		sl.save(ref.id, r)
	}
}

func (sl *sentLog) prune() {
	sl.refs = slices.DeleteFunc(sl.refs, func(ref sentRef) bool {
		if !sl.env.now().After(ref.expires) {
			return false
		}
		sl.forget(ref)
		return true
	})
}

func (sl *sentLog) sendControl(user string, devices []uint32, c control) {
	sl.sendInternal(sentRecord{To: Conversation{User: user}, Devices: devices, Payload: toJSON(c)})
}

// sendRepair sends a control that has only ids to all of a user's approved devices. A device that is
// not approved may send one too.
func (sl *sentLog) sendRepair(user string, c control) {
	sl.sendInternal(sentRecord{To: Conversation{User: user}, Theirs: true, Repair: true, Payload: toJSON(c)})
}

// sendToGroup sends a control to a group. A device that cannot read the control must not ask for it.
func (sl *sentLog) sendToGroup(group string, c control) {
	sl.sendInternal(sentRecord{To: Conversation{Group: group}, Repair: true, Payload: toJSON(c)})
}

// internalSuffix ends the id of each internal message, so that a device that cannot decrypt it does not
// report it as an edit. The server learns nothing new, because the envelope tells it that much.
const internalSuffix = "e2eee2ee"

func newInternalID() string {
	id := uuid.NewString()
	return id[:len(id)-len(internalSuffix)] + internalSuffix
}

func isInternalID(id string) bool { return strings.HasSuffix(canonicalID(id), internalSuffix) }

// sendInternal queues a message, and returns its canonical id.
func (sl *sentLog) sendInternal(r sentRecord) string { return sl.sendAs(newInternalID(), r) }

func (sl *sentLog) sendAs(id string, r sentRecord) string {
	r.Internal, r.Queued, r.Kind, r.SealedAt = true, true, KindControl, sl.env.tick()
	r.Expires = sl.env.now().Add(sentRetention)
	sl.save(canonicalID(id), r)
	sl.env.effects.Sends = append(sl.env.effects.Sends, Outgoing{ID: id, To: r.To, Kind: KindControl})
	return canonicalID(id)
}

// Internal reports whether a message in the outbox is one of Effects.Sends.
func (m *Machine) Internal(id string) bool {
	var r struct{ Queued bool }
	return m.env.store.get(prefixSent+canonicalID(id), &r) && r.Queued
}

// Settle reports that a message has left the outbox, and whether the server accepted it.
func (m *Machine) Settle(id string, accepted bool) {
	id = canonicalID(id)
	delete(m.sender.mismatches, id)
	delete(m.sender.checked, id)
	if !accepted {
		m.sender.noteRefusal(id)
	}
	var r sentRecord
	if !m.env.store.get(prefixSent+id, &r) {
		return
	}
	if target := r.targetOf("delete"); accepted && target != "" {
		m.deletionSent(id, r, target)
	}
	if isCopyID(id) && !accepted {
		m.resender.copyRefused(id, r.To)
	}
	if r.KeyOf != "" {
		m.groups.keySettled(r.KeyOf, id)
	}
	switch {
	// A lost sender key is not sent again, but its messages are. A large group's keys would displace them.
	case !accepted || r.Hint || r.Repair || r.KeyOf != "":
		m.env.store.delete(prefixSent + id)
	case r.Queued:
		r.Queued = false
		m.sent.keep(r.ref(id, m.env.store.put(prefixSent+id, r)))
	case len(r.Doubts) > 0:
		r.Accepted, r.Awaits = true, true
		m.sent.save(id, r)
		m.resender.resolveDoubts(id, r, false)
	}
}
