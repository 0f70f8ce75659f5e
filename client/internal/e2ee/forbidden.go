package e2ee

// A server may forbid encryption. That is only the server's word, so a conversation that would be
// encrypted refuses messages until the user agrees to plaintext.

// SetForbidden passes on whether the welcome forbids encryption. The user's agreements end with the
// rule, so that the server cannot use them later.
func (m *Machine) SetForbidden(forbidden bool) {
	switch {
	case forbidden == m.env.forbidden():
	case forbidden:
		m.env.store.put(keyForbidden, true)
	default:
		for _, key := range append(m.env.store.keys(prefixPlaintext), keyForbidden) {
			m.env.store.delete(key)
		}
	}
}

// refusalsKept is how many messages are remembered for lacksAgreement. A forgotten one is refused once more.
const refusalsKept = 4096

// agreement is the user's agreement to plaintext in one conversation. Earlier releases stored only true.
type agreement struct {
	At     int64    // Unix milliseconds
	Unsent []string `json:",omitempty"` // the outbox at that time, whose ids need not have a time
}

// AllowPlaintext records the user's agreement for a conversation, or with an empty one for status
// posts. It does nothing unless encryption is forbidden. unsent are the ids of the conversation's messages in the outbox.
func (m *Machine) AllowPlaintext(c Conversation, unsent ...string) {
	if !m.env.forbidden() || m.env.plaintextAllowed(c) {
		return
	}
	a := agreement{At: m.env.now().UnixMilli()}
	for _, id := range unsent {
		a.Unsent = append(a.Unsent, canonicalID(id))
	}
	m.env.store.put(prefixPlaintext+c.String(), a)
}

// lacksAgreement reports whether a message was written under the lock that an agreement has removed since.
// It is refused like those that came before the agreement. Whoever then sends it again has chosen plaintext.
func (sn *sender) lacksAgreement(id string, to Conversation) bool {
	var a agreement
	return sn.env.store.get(prefixPlaintext+to.String(), &a) && a.excludes(id) && !sn.refusedAsForbidden[id]
}

// noteRefusal takes a message whose refusal the application gets.
func (sn *sender) noteRefusal(id string) {
	if len(sn.refusedAsForbidden) >= refusalsKept {
		clear(sn.refusedAsForbidden)
	}
	if sn.env.forbidden() {
		sn.refusedAsForbidden[id] = true
	}
}

func (en *env) forbidden() bool { return en.store.records[keyForbidden] != nil }

func (en *env) plaintextAllowed(c Conversation) bool {
	return en.forbidden() && en.store.records[prefixPlaintext+c.String()] != nil
}

func forbiddenRefusal() Sealed {
	return Sealed{Refusal: &Refusal{
		Code: "permission_denied", Reason: ReasonForbidden,
		Message: "this would be encrypted, which the server no longer allows: nothing is sent until you agree to plaintext",
	}}
}

// prepareForbidden is prepare while encryption is forbidden.
func (sn *sender) prepareForbidden(t target) Sealed {
	if sn.env.plaintextAllowed(t.To) && !t.unagreed {
		return Sealed{}
	}
	sealed := sn.prepareAllowed(t, toLookUp)
	if sealed.wouldEncrypt() {
		return forbiddenRefusal()
	}
	return sealed
}
