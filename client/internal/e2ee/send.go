package e2ee

import "time"

// A message is given up after this many mismatches. Only a faulty directory causes so many, or a
// group that changes without pause.
const maxMismatches = 32

// sender decides whether a message is encrypted, and for which devices.
type sender struct {
	env       *env
	account   *ownAccount
	directory *directory
	sessions  *sessions
	groups    *groups
	backlog   *backlog
	sent      *sentLog

	// By message id.
	mismatches         map[string]int
	checked            map[string]bool // by checkApprovals
	refusedAsForbidden map[string]bool
}

// Encrypt returns what to transmit for a message. Every call uses new message keys.
func (m *Machine) Encrypt(o Outgoing) Sealed {
	if m.resetWhileWaiting(o) {
		return refused(ReasonReset, "the safety number changed while the message waited")
	}
	sealed := m.sender.encrypt(o).refuseIfQuarantined()
	if r := sealed.Refusal; r != nil && r.Reason == ReasonNoReader && !m.Internal(o.ID) {
		r.SafetyNumber = m.safetyNumber(o.To.User)
	}
	return sealed
}

func (sn *sender) encrypt(o Outgoing) Sealed {
	id := canonicalID(o.ID)
	var r sentRecord
	if !sn.env.store.get(prefixSent+id, &r) || !r.Internal {
		r = sentRecord{To: o.To, Kind: o.Kind, ReplyTo: o.ReplyTo, Payload: o.Payload, Mentions: o.Mentions, Lifetime: o.Lifetime, Number: r.Number}
		r.Expires = sn.env.now().Add(sentRetention)
		if o.TTLMs > 0 && o.TTLMs < sentRetention.Milliseconds() {
			r.Expires = sn.env.now().Add(time.Duration(o.TTLMs) * time.Millisecond)
		}
	}
	if r.Hint {
		return Sealed{Encrypted: true, Kind: KindControl, Payload: envelope(typeHint), Silent: true}
	}
	if sn.mismatches[id] > maxMismatches {
		return refused(ReasonFailed, "the key directory and the server keep disagreeing about the devices of this conversation")
	}
	if !r.Internal && r.To.Group == "" {
		sn.checkApprovals(id, r.To, o.QueuedAt)
	}
	t := r.target()
	t.unagreed = sn.lacksAgreement(id, r.To)
	if sealed := sn.prepare(t, toSend); !sealed.Encrypted {
		if r.Internal && !sealed.Wait && sealed.Refusal == nil {
			return refused(ReasonFailed, "the recipient has no keys")
		}
		return sealed
	}

	if sn.directory.keyChangedInOutbox(r) {
		return refused(ReasonKeyChanged, "the recipient's account key has changed")
	}
	r.SealedAt = sn.env.tick()
	if r.Number == 0 || r.Internal { // an internal message may have changed its place in the outbox
		r.Number = r.SealedAt
	}
	var sealed Sealed
	if r.To.Group != "" {
		sealed = sn.groups.encrypt(id, &r)
	} else {
		sealed = sn.encryptForUser(id, &r)
	}
	if sealed.Encrypted {
		sealed.ReplyTo = r.targetOf("edit")
		sn.sent.save(id, r)
	}
	return sealed
}

// checkApprovals makes a direct message wait for a new lookup of each party who has an unapproved device. An approval
// causes no devices_mismatch, and this device may be gone before it could repair the message. One lookup serves
// all messages that were queued before it began.
func (sn *sender) checkApprovals(id string, to Conversation, queuedAt int64) {
	if sn.checked[id] {
		return
	}
	sn.checked[id] = true
	for _, user := range to.parties(sn.env.self) {
		l := sn.directory.lookup(user)
		askedSince := queuedAt != 0 && l.askedAt.UnixMilli() > queuedAt
		if !askedSince && sn.directory.encrypts(to.User) && sn.directory.peer(user).hasUnapproved() {
			l.stale = sn.env.tick()
		}
	}
}

// outerKind hides the kind from the server, except that a CONTROL message is not counted as unread.
func outerKind(kind int32) int32 {
	if kind == KindControl {
		return KindControl
	}
	return KindEncrypted
}

func (r sentRecord) header(id string, from Address) header {
	return header{From: from, To: r.To, ID: id, Kind: r.Kind, ReplyTo: r.ReplyTo, Mentions: r.Mentions, Lifetime: r.Lifetime, Number: r.Number, Control: r.Internal}
}

func (r sentRecord) flags() byte {
	if r.Repair {
		return noRepair
	}
	return 0
}

func (sn *sender) encryptForUser(id string, r *sentRecord) Sealed {
	h, payload := r.header(id, sn.env.self), r.Payload
	if r.Resends != "" {
		var original sentRecord
		if !sn.env.store.get(prefixSent+r.Resends, &original) {
			return refused(ReasonFailed, "the requested message is no longer kept")
		}
		h, payload = original.header(r.Resends, sn.env.self), original.Payload
		h.Resent = true
	}

	sealed := Sealed{Encrypted: true, Kind: outerKind(r.Kind), Silent: r.Internal}
	withheld, t := []byte(Placeholder), r.target()
	if sealed.Kind == KindControl {
		withheld = envelope(typeWithheld | r.flags())
	}
	if sealed.Payload = withheld; r.Devices != nil { // for devices that are linked while it waits
		sealed.Payload = envelope(typeFiller)
	} else if r.Theirs && !r.Repair {
		sealed.Payload = envelope(typeWithheld, []byte(keyMark)) // or the server would take it for the user's own
	}
	if !r.Internal && r.To.User != sn.env.self.User && sn.directory.peer(r.To.User).hasUnapproved() {
		h.Confirm = []string{r.To.User}
	}
	var holders []uint32
	for _, user := range r.To.parties(sn.env.self) {
		p := sn.directory.peer(user)
		if user != r.To.User {
			h.PeerKey = sn.directory.peer(r.To.User).Key
		}
		for _, d := range p.Devices {
			var e []byte
			if !t.addresses(user, d.ID) {
				e = envelope(typeFiller)
			} else if p.trusts(d) {
				if e = sn.sessions.encryptFor(user, d, h, payload, r.flags()); e != nil && user == r.To.User {
					holders = append(holders, d.ID)
				}
			}
			if e == nil {
				e = withheld
			}
			sealed.Payloads = append(sealed.Payloads, DevicePayload{Address{user, d.ID}, e})
		}
	}
	switch user := r.To.User; {
	case user == sn.env.self.User || t.onlyIDs:
	case holders == nil:
		return refused(ReasonNoReader, "the server has no valid prekey for any device of "+user)
	case h.Confirm != nil:
		r.Doubts = map[string][]uint32{user: holders}
	}
	return sealed
}

// Mismatch reports that the server refused a message with devices_mismatch or members_changed.
func (m *Machine) Mismatch(id string, to Conversation) {
	m.sender.mismatches[canonicalID(id)]++
	if to.Group != "" {
		m.groups.invalidate(to.Group)
		return
	}
	for _, user := range to.parties(m.env.self) {
		m.directory.invalidate(user)
	}
}
