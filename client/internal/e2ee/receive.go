package e2ee

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
)

// Receive takes a mailbox entry. It returns false for one that the SDK can deliver as it is.
func (m *Machine) Receive(in Incoming) bool { return m.inbox.receive(in) }

func (ib *inbox) receive(in Incoming) bool {
	ib.backlog.heardAt = ib.env.now()
	if in.GroupEvent {
		ib.admins.groupEvent(in.Conversation.Group, in.Members) // before the roster forgets who was announced
		ib.rosters.groupEvent(in.Conversation.Group, in.Members)
		if in.Members.Created || slices.Contains(in.Members.Added, ib.env.self.User) {
			ib.groups.joined(in.Conversation.Group)
		}
	}
	kind, _, _ := parseEnvelope(in.Payload)
	sealed := ib.isSealed(in)
	if sealed && kind != 0 && in.Conversation.Group != "" {
		ib.groups.markEncrypted(in.Conversation.Group) // even a forgery can only cause more encryption
	}
	protection := Plain
	if !sealed && !in.GroupEvent && ib.isEncrypted(in.Conversation) {
		if in.RemovedBy != "" {
			return true // the server removes only its own copies
		}
		protection = Downgraded
		if _, known := ib.directory.peer(in.From.User).device(in.From.Device); !known && in.From.Device != 0 {
			ib.directory.invalidate(in.From.User)
			ib.directory.fresh(in.From.User, forever)
		}
	}
	unknown := !sealed && !in.GroupEvent && protection == Plain && ib.groups.mayBeFlagged(in.Conversation.Group)
	if !sealed && !unknown && protection == Plain && !slices.ContainsFunc(ib.waiting, func(e *entry) bool { return !e.Shown && e.In.Conversation == in.Conversation }) {
		return false
	}

	e := &entry{In: in, Tick: ib.env.tick(), Arrived: ib.env.now(), since: ib.env.now(), changed: true}
	ib.waiting = append(ib.waiting, e)
	switch {
	case sealed:
		e.Backdated = ib.env.noteTime(in)
		e.loadNumbers(&ib.env.store)
		ib.admins.keepFormerReach(e)
		ib.attempt(e)
		ib.admins.markUnannounced(e)
	case unknown:
		e.checking = true
	default:
		e.finish(&Item{Entry: &in, Protection: protection})
	}
	ib.release()
	return true
}

func (ib *inbox) isSealed(in Incoming) bool {
	kind, _, _ := parseEnvelope(in.Payload)
	return !in.GroupEvent && (in.Kind == KindEncrypted || in.Kind == KindControl && (kind != 0 || ib.forOtherDevices(in)))
}

// forOtherDevices reports whether a message had only payloads for the devices before this one.
// Released clients send nothing else.
func (ib *inbox) forOtherDevices(in Incoming) bool {
	return len(in.Payload) == 0 && in.Conversation.Group == "" && in.From.Device != 0 && (in.Kind == KindEncrypted || ib.account.Seed == nil || ib.isEncrypted(in.Conversation))
}

func (ib *inbox) isEncrypted(c Conversation) bool {
	// Apps key a conversation by its id alone, so the server must gain nothing by putting it in the other field.
	id := cmp.Or(c.Group, c.User)
	return (ib.groups.record(id).Encrypted || ib.directory.peer(id).Key != nil) && !ib.env.plaintextAllowed(c)
}

// retry attempts the chosen entries again, in order.
func (ib *inbox) retry(chosen func(*entry) bool) {
	for _, e := range slices.Clone(ib.waiting) {
		if !e.Done && chosen(e) {
			ib.attempt(e)
		}
	}
	ib.release()
}

var errWithheld = errors.New("the message was not encrypted for this device")

// attempt decrypts an entry, or notes what it waits for.
func (ib *inbox) attempt(e *entry) {
	in := e.In
	e.checking = false
	direct := in.Conversation.Group == ""
	if !direct && !ib.isSealed(in) {
		ib.judgePlain(e)
		return
	}
	kind, repair, body := parseEnvelope(in.Payload)
	blocked := kind == typeBlocked && direct
	if blocked {
		kind, repair, body = parseEnvelope(body)
	}
	var d decrypted
	var err error
	switch {
	case e.Decrypted != nil:
		d = e.Decrypted.load()
	case kind == typeFiller:
		e.finish(nil)
		return
	case kind == typeHint:
		ib.directory.devicesChanged(in.From.User)
		ib.directory.fresh(ib.env.self.User, forever)
		e.finish(nil)
		return
	case direct && (kind == typePrekey || kind == typeOlm):
		if d, err = ib.sessions.decryptFrom(in.From, kind, body); err != nil && !ib.read.has(in) {
			ib.sessions.markBroken(in.From)
		}
	case !direct && kind == typeMegolm:
		d, err = ib.senderKeys.decrypt(in.Conversation.Group, in.From, body)
	case kind == typeWithheld || string(in.Payload) == Placeholder || ib.forOtherDevices(in):
		repair, err = repair || kind == 0, errWithheld
	default: // another protocol, or a later version of this one
		e.finish(unreadable(e))
		return
	}
	if err == nil && (d.header.Signal || !d.header.Resent && (d.header.ID != canonicalID(in.ID) || ib.seenFrom(d.header) != in.Conversation)) {
		err = errMalformed
	}
	if err != nil && blocked { // a blocked user gets no answer but the requests for its group messages
		e.finish(nil)
		ib.requestAgain(askedOf(in.From.User), ib.env.now().Add(claimInterval))
		return
	}
	if err != nil {
		ib.repairer.failed(e, err, repair)
		return
	}

	protection, known := ib.directory.judge(in.From, d.signer, e.Tick)
	// A stranger's sessions are not kept, so they cannot displace those of the real device.
	kept := protection == Encrypted || !d.newSession
	if kept {
		d.commit()
	}
	if e.checking = !known || protection == Encrypted && !ib.rolesKnown(d); e.checking {
		if kept && e.Decrypted == nil {
			e.keepDecrypted(d)
		}
		return
	}
	if d.blocked = blocked; blocked && !d.header.Control && d.header.To.Group == "" {
		e.finish(nil)
		return
	}
	ib.accept(e, d, protection)
}

// judgePlain finishes a group's plaintext, once it is known whether the group is encrypted.
func (ib *inbox) judgePlain(e *entry) {
	switch in := e.In; {
	case ib.groups.mayBeFlagged(in.Conversation.Group):
		e.checking = true
	case !ib.isEncrypted(in.Conversation):
		e.finish(&Item{Entry: &in, Protection: Plain})
	case in.RemovedBy != "": // as in receive
		e.finish(nil)
	default:
		e.finish(&Item{Entry: &in, Protection: Downgraded})
	}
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

// accept gives a decrypted message to the first entry that waits for it. That is an earlier entry
// than carrier if the message was sent again.
func (ib *inbox) accept(carrier *entry, d decrypted, protection Protection) {
	h, conversation := d.header, ib.seenFrom(d.header)
	var first *entry
	reported := false
	for _, e := range ib.waiting {
		if !e.Done && e.In.From == h.From && e.In.Conversation == conversation && canonicalID(e.In.ID) == h.ID {
			if first == nil {
				first = e
			}
			reported = reported || e.Reported
			e.finish(nil)
		}
	}
	carrier.finish(nil)
	// The ratchet cannot recognise a replay that makes the sender repeat a message, or starts a session again.
	if first == nil || (h.Resent || d.newSession) && !first.isNew(h.Number) || ib.read.has(first.In) {
		return
	}
	if protection == Encrypted {
		first.useNumber(&ib.env.store, h.Number)
		ib.directory.learn(h, conversation)
		ib.directory.vouch(h.From.User, d.certified)
	}
	if m := d.formerDeletion(); m != nil && protection == Encrypted {
		ib.takeFormerDeletion(first, *m)
		return
	}
	if h.Control {
		var c control
		if json.Unmarshal(d.payload, &c) == nil {
			ib.control(d, protection, c, carrier)
		}
		return
	}
	in := first.In
	if isKeyOnly(in) || in.Kind == KindControl && h.Kind != KindControl { // disguised as a key, it has avoided the server's checks
		return
	}
	if protection == Encrypted && in.Kind == KindEncrypted {
		ib.read.add(&ib.env.store, in)
	}
	if protection == Encrypted && h.Kind != KindControl {
		ib.directory.noteWritten(h.From.User, h.ID)
	}
	// The sender cannot tell this device's ack from that of one that is not approved.
	if reported || slices.Contains(h.Confirm, ib.env.self.User) || h.Resent || in.Kind == KindEncrypted && ib.directory.peer(ib.env.self.User).hasUnapproved() {
		ib.repairer.confirm(originOf(in), h.ID, reported)
	}
	if ib.overtaken(d) {
		return
	}
	if protection == Encrypted && in.Kind == KindControl && in.ReplyTo == "" {
		ib.env.noteUnnamedEdit(conversation, h.From.User, h.ID, d.edited())
	}
	in.Kind, in.ReplyTo, in.Payload, in.Mentions, in.RemovedBy = h.Kind, h.ReplyTo, d.payload, h.Mentions, ""
	if protection == Encrypted && d.deletesInGroup() && ib.admins.counts(first, h.ReplyTo) {
		in.RemovedBy = h.From.User
	} else if ib.directory.changesEarlierKey(d) {
		protection = Unverified
	}
	// An application's JSON parser may accept more than this one.
	if first.Backdated && h.Kind == KindControl && (hasBody(d.payload, "timer") || !json.Valid(d.payload)) {
		protection = Unverified
	}
	first.finish(&Item{Entry: &in, Protection: protection})
}

// control carries out a message of another machine.
func (ib *inbox) control(d decrypted, protection Protection, c control, carrier *entry) {
	from, approved := d.header.From, protection == Encrypted
	if group := d.header.To.Group; group != "" {
		if approved {
			ib.rosters.announced(group, from.User, c.Added)
			ib.admins.unmarkAnnounced(carrier, c.Added)
			ib.admins.announced(group, from.User, c, carrier.Arrived)
		}
		return
	}
	if k := c.SenderKey; k != nil {
		ib.senderKeys.add(from, d.signer, *k)
	}
	if c.Report != nil && from.User != ib.env.self.User {
		ib.resender.reported(from, *c.Report, approved)
	}
	if c.Help != nil && from.User == ib.env.self.User {
		ib.repairer.help(from.Device, *c.Help, approved)
	}
	if !approved {
		return
	}
	if c.Request != nil {
		ib.resender.requested(from, *c.Request, c.Report == nil, d.blocked)
	}
	if c.StatusKey != nil && !d.blocked {
		ib.senderKeys.addStatusKey(from.User, *c.StatusKey)
	}
	if from.User == ib.env.self.User {
		ib.siblings.fromOwnDevice(from.Device, c)
	}
}
