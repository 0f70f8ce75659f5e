package e2ee

import (
	"cmp"
	"net/url"

	"github.com/google/uuid"
)

// RemoveTarget follows Settle if the server keeps history. For an encrypted deletion, which the server cannot
// read, it has the target removed there. It asks until it has an answer, also after a restart.
func (m *Machine) RemoveTarget(id string) {
	var r sentRecord
	id = canonicalID(id)
	m.env.store.get(prefixSent+id, &r)
	if target := r.targetOf("delete"); target != "" {
		m.env.store.put(prefixRemoval+id, "/v1/conversations/"+url.PathEscape(cmp.Or(r.To.Group, r.To.User))+"/messages/"+target)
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
