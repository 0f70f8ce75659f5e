package e2ee

import (
	"cmp"
	"net/url"
	"time"

	"github.com/google/uuid"
)

// RemoveTarget follows Settle if the server keeps history. For an encrypted deletion, which the server cannot
// read, it has the target removed there. It asks until it has an answer, also after a restart.
func (m *Machine) RemoveTarget(id string) {
	var r sentRecord
	id = canonicalID(id)
	m.env.store.get(prefixSent+id, &r)
	if target := r.targetOf("delete"); target != "" {
		m.env.store.put(prefixRemoval+id, messagePath(r.To, target))
		m.env.remove(prefixRemoval + id)
	}
}

// targetOf returns the target of a CONTROL message with this body, or "".
func (r sentRecord) targetOf(body string) string {
	if r.Kind != KindControl || !hasBody(r.Payload, body) {
		return ""
	}
	if target, err := uuid.Parse(r.ReplyTo); err == nil {
		return target.String()
	}
	return ""
}

func (en *env) remove(key string) {
	var path string
	en.store.get(key, &path)
	en.call("DELETE", path, nil, nil, func(*failure) { en.store.delete(key) })
}

func messagePath(c Conversation, id string) string {
	return "/v1/conversations/" + url.PathEscape(cmp.Or(c.Group, c.User)) + "/messages/" + id
}

// deletionSent does what the server cannot do for a deletion that it has accepted.
func (m *Machine) deletionSent(id string, r sentRecord, target string) {
	m.sent.empty(r.To, target)
	if r.To.Group != "" {
		m.resender.noteOwnDeletion(r.To.Group, id)
		m.env.store.put(prefixFormer+id, formerRecord{groupMessage{r.To.Group, target}, r.SealedAt})
		m.groups.tellFormer(prefixFormer + id)
	}
	// Releases up to 0.8 stored these records, for edits whose target the server does not know.
	for _, key := range m.env.store.keys(prefixEdits + r.To.String() + "/" + target + "/") {
		var edit noteRecord
		m.env.store.get(key, &edit)
		m.env.store.delete(key)
		m.env.store.put(prefixRemoval+key, edit.Path)
		m.env.remove(prefixRemoval + key)
	}
}

// emptyDeleted handles a deletion that another device has sent. Only this user and admins can delete what this device has sent.
func (ib *inbox) emptyDeleted(to Conversation, in Incoming) {
	target := sentRecord{Kind: in.Kind, ReplyTo: in.ReplyTo, Payload: in.Payload}.targetOf("delete")
	if target != "" && (in.From.User == ib.env.self.User || in.RemovedBy != "") {
		ib.resender.sent.empty(to, target)
	}
	if target != "" && in.From.User == ib.env.self.User && to.Group != "" {
		ib.resender.noteOwnDeletion(to.Group, in.ID)
	}
}

// edited returns the target of an edit, or "".
func (d decrypted) edited() string {
	return sentRecord{Kind: d.header.Kind, ReplyTo: d.header.ReplyTo, Payload: d.payload}.targetOf("edit")
}

// The records with prefixDeleted, and those with prefixOwnDeleted, are kept within these limits.
const (
	notesKept     = 2048
	noteRetention = 90 * 24 * time.Hour
)

type noteRecord struct {
	Path    string `json:",omitempty"` // only with prefixEdits
	Expires time.Time
}

func (en *env) noteDeleted(key string) {
	en.putNote(prefixDeleted, key, noteRecord{Expires: en.now().Add(noteRetention)})
}

func (en *env) putNote(prefix, key string, note any) {
	en.store.put(prefix+key, note)
	if keys := en.store.keys(prefix); len(keys) > notesKept {
		en.store.trim(keys, notesKept*3/4)
	}
}
