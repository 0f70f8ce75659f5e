package e2ee

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
)

// These rules decide how a received message is classified.
//
//   - Plaintext in an encrypted conversation is Downgraded, and stored deletions and timers are dropped
//     (isEncrypted, isSealed, forOtherDevices, Judge). The server can write plaintext.
//   - The encrypted header must match the session and the entry (fitsSession, fitsSenderKey, fitsEntry,
//     isAnsweredBy). The server can relabel a message.
//   - A message is accepted once (isReplay, isNewSignal). The ratchet alone would accept a replay in a repair or a new session.
//   - A message that the server relayed as a key may carry no content (isDisguised, isKeyOnly, passesBlock). Such a
//     message has bypassed blocks and moderation.
//   - Where only admins may send, a member may only react and delete (exceedsRestriction). The server cannot
//     distinguish a reaction or a deletion from a timer or an edit.
//   - Each field of a control message has its own permitted senders (rightsOf). README.md says who is trusted for what.
//   - A device confirms a message or a change if its ack proves nothing (mustConfirm). An unapproved device
//     acks too.
//   - A confirmation without a certificate waits for the directory (mayHaveLostCertificate). A store from before
//     the approval has no certificate, and a confirmation is not repeated.
//   - An unreadable application message is reported, but an unreadable key is not (isReportable,
//     owesReport). An edit that is lost leaves two versions of a chat.
//   - A stranger's key, repair or signal gets no answer (isStranger, mayRequest, mayAnswer). An answer would show
//     who is online. A stranger's change is reported, because its receipt already shows who is online.

func (ib *inbox) isEncrypted(c Conversation) bool {
	// Apps key a conversation by its id alone, so the server must gain nothing by putting it in the other field.
	id := cmp.Or(c.Group, c.User)
	return (ib.groups.record(id).Encrypted || ib.directory.peer(id).Key != nil) && !ib.env.plaintextAllowed(c)
}

// isSealed reports whether an entry must be decrypted or repaired. Any other is plaintext.
func (ib *inbox) isSealed(in Incoming) bool {
	switch {
	case in.GroupEvent:
		return false
	case in.Kind == KindEncrypted:
		return true
	case in.Kind != KindControl:
		return false
	}
	kind, _, _ := parseEnvelope(in.Payload)
	return kind != 0 || ib.forOtherDevices(in)
}

// forOtherDevices reports whether a message had only payloads for the devices before this one.
// The waiting messages of release 0.2 have nothing else.
func (ib *inbox) forOtherDevices(in Incoming) bool {
	switch {
	case len(in.Payload) > 0:
		return false
	case in.Conversation.Group != "" || in.From.Device == 0:
		return false // only a device's direct message has a payload for each device
	case in.Kind == KindEncrypted:
		return true
	case ib.account.Seed == nil:
		return true // a new device does not know yet what is encrypted
	}
	return ib.isEncrypted(in.Conversation)
}

// Judge returns the protection of a message from the server's history, or "" if it must be dropped.
// It decrypts nothing, because a message's key is gone once it is used.
func (m *Machine) Judge(in Incoming) Protection {
	switch sealed := m.inbox.isSealed(in); {
	case sealed && in.Kind != KindControl:
		return Unreadable
	case sealed:
		return "" // it has no placeholder
	case !m.IsEncrypted(in.Conversation):
		return Plain
	case in.Kind == KindControl && (hasBody(in.Payload, "delete") || hasBody(in.Payload, "timer")):
		return "" // the server could remove any message with it
	}
	return Downgraded
}

// fitsSession reports whether an Olm message is for this device, and from the device that its session is with.
// identity is the session's record of that device, and initiator the key that has started the session.
func (d decrypted) fitsSession(from, self Address, identity, initiator []byte) bool {
	h := d.header
	switch {
	case h.From != from || h.For != self:
		return false // the server has given it another sender or recipient
	case len(h.Identity) != identitySize:
		return false
	case !bytes.Equal(h.Identity, identity):
		return false // a session never changes hands
	}
	// Anyone can copy an identity and its certificate, but not start a session with its key.
	return !d.newSession || bytes.Equal(h.Identity[:32], initiator)
}

// fitsSenderKey reports whether a Megolm message is from the owner of its key. A repair always travels
// in an Olm session, and a group message that posed as one would avoid the checks of fitsEntry.
func (h header) fitsSenderKey(owner Address) bool { return h.From == owner && !h.Resent }

// fitsEntry reports whether a decrypted header says the same as the server's entry.
func (ib *inbox) fitsEntry(h header, in Incoming) bool {
	switch {
	case h.Signal:
		return false // the server has turned a signal into a message
	case h.Resent:
		return true // it answers another entry, which isAnsweredBy finds
	}
	return h.ID == canonicalID(in.ID) && ib.seenFrom(h) == in.Conversation
}

// seenFrom returns the conversation of a message as its recipient names it.
func (ib *inbox) seenFrom(h header) Conversation {
	switch {
	case h.To.Group != "" || h.From.User == ib.env.self.User:
		return h.To
	case h.To.User == ib.env.self.User:
		return Conversation{User: h.From.User}
	}
	return Conversation{}
}

// isAnsweredBy reports whether an entry waits for the message with this header, in conversation c.
func (e *entry) isAnsweredBy(h header, c Conversation) bool {
	if e.Done {
		return false
	}
	return e.canonicalID() == h.ID && e.In.From == h.From && e.In.Conversation == c
}

// isReplay reports whether the message for an entry may have been accepted before.
func (ib *inbox) isReplay(e *entry, d decrypted) bool {
	// The ratchet cannot recognise a replay that makes the sender repeat a message, or starts a session again.
	passesRatchet := d.header.Resent || d.newSession
	if passesRatchet && !e.isNew(d.header.Number) {
		return true
	}
	return ib.read.has(e.In)
}

// isNewSignal reports whether an Olm message is a signal, and no replay. last is the number of the latest one.
func (d decrypted) isNewSignal(last uint64) bool {
	replayed := d.newSession && d.header.Number <= last
	return d.header.Signal && !replayed
}

// passesBlock reports whether a blocked user's message is read. A block hides only direct content.
func (h header) passesBlock() bool { return h.Control || h.To.Group != "" }

// keyMark is the mention that the server adds to a message that has passed its hook or its rules only
// as a possible key. See moderation/review.
const keyMark = "*key"

// isDisguised reports whether an application's message has avoided the server's checks by posing as a key.
func isDisguised(in Incoming, h header) bool {
	if in.Kind != KindControl {
		return false
	}
	return h.Kind != KindControl || isKeyOnly(in)
}

// restrictedMark is the mention that the server adds to a message from a member who may not send. See actors/group.
const restrictedMark = "*restricted"

// exceedsRestriction reports whether a member who may not send has sent more than a reaction or a deletion.
func (d decrypted) exceedsRestriction(in Incoming) bool {
	if !slices.Contains(in.Mentions, restrictedMark) {
		return false
	}
	var content map[string]json.RawMessage
	isOneBody := json.Unmarshal(d.payload, &content) == nil && len(content) == 1
	return !isOneBody || content["reaction"] == nil && content["delete"] == nil
}

// isKeyOnly reports whether a CONTROL entry may carry only a control, or the repair of another entry.
func isKeyOnly(in Incoming) bool {
	kind, repair, _ := parseEnvelope(in.Payload)
	partOfRepair := kind != 0 && !repair
	return slices.Contains(in.Mentions, keyMark) || kind == typeBlocked || partOfRepair
}

// isReportable reports whether the sender of an entry must be told if it cannot be read. That holds
// for whatever an application has sent: a message, or a change such as an edit or a timer.
func isReportable(in Incoming, self Address) bool {
	switch {
	case in.Kind != KindControl:
		return true
	case in.From.User == self.User:
		return false // a sibling's change is only asked for
	case isCopyID(in.ID):
		return true // the server takes a former member's deletion for a key
	}
	return !isKeyOnly(in) && !isInternalID(in.ID)
}

// owesReport reports whether the sender of an unreadable entry has yet to be told.
func (e *entry) owesReport(self Address) bool { return !e.Reported && isReportable(e.In, self) }

// controlRights says which fields of a control are carried out.
type controlRights struct {
	announce  bool // Added, Promoted and Invited
	senderKey bool
	report    bool
	help      bool
	request   bool
	statusKey bool
	sibling   bool // all that siblings.fromOwnDevice reads
}

// rightsOf returns what the sender of a control is trusted for.
func (ib *inbox) rightsOf(d decrypted, approved bool) controlRights {
	if d.header.To.Group != "" {
		return controlRights{announce: approved}
	}
	own := d.header.From.User == ib.env.self.User
	return controlRights{
		senderKey: true, // it is stored with its signer, by which its messages are judged
		report:    !own, // an unapproved device can only take a tick back, as the server could
		help:      own,  // an unapproved sibling gets no keys by it
		request:   approved,
		statusKey: approved && !d.blocked,
		sibling:   approved && own,
	}
}

// mustConfirm reports whether the sender of a readable message needs more than this device's ack.
func (ib *inbox) mustConfirm(in Incoming, h header) bool {
	self := ib.env.self.User
	if h.Resent || slices.Contains(h.Confirm, self) {
		return true
	}
	// The sender cannot tell this device's ack from that of one that is not approved.
	return ib.directory.peer(self).hasUnapproved()
}

// mayHaveLostCertificate reports whether the directory must say if the sender of a confirmation is approved.
// Only a device that was approved has anything to confirm. arrived is the tick at which the message arrived.
func (ib *inbox) mayHaveLostCertificate(d decrypted, arrived uint64) bool {
	if d.signer != nil || ib.directory.lookup(d.header.From.User).asked >= arrived {
		return false
	}
	var c struct{ Report report }
	return d.header.Control && json.Unmarshal(d.payload, &c) == nil && len(c.Report.Readable)+len(c.Report.Confirmed) > 0
}

// isStranger reports whether this device has had nothing to do with another. It does not answer such
// a device's keys, because that would show when its user is online. The keys wait, because a new
// device knows nobody until it is approved.
func (dr *directory) isStranger(a Address) bool {
	return a.User != dr.env.self.User && dr.peer(a.User).Key == nil
}

// mayRequest reports whether this device asks for an entry that it cannot decrypt.
func (rp *repairer) mayRequest(in Incoming) bool {
	if in.Conversation.Group != "" || isReportable(in, rp.env.self) {
		return true
	}
	return !rp.directory.isStranger(in.From)
}

// mayAnswer reports whether this device answers a repair or a signal that it cannot decrypt.
func (rp *repairer) mayAnswer(a Address) bool {
	return rp.account.Seed != nil && !rp.directory.isStranger(a)
}
