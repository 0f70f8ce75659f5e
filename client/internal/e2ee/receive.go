package e2ee

import (
	"encoding/json"
	"errors"
	"slices"
)

// Receive takes a mailbox entry. It returns false for one that the SDK can deliver as it is.
func (m *Machine) Receive(in Incoming) bool {
	m.backlog.heardAt = m.now()
	if in.GroupEvent {
		m.groupEvent(in.Conversation.Group, in.Members)
	}
	kind, _, _ := parseEnvelope(in.Payload)
	sealed := !in.GroupEvent && (in.Kind == KindEncrypted || in.Kind == KindControl && (kind != 0 || m.forOtherDevices(in)))
	if sealed && kind != 0 && in.Conversation.Group != "" {
		m.markEncrypted(in.Conversation.Group) // even a forgery can only cause more encryption
	}
	protection := Plain
	if !sealed && !in.GroupEvent && m.isEncrypted(in.Conversation) {
		protection = Downgraded
		if _, known := m.peer(in.From.User).device(in.From.Device); !known && in.From.Device != 0 {
			m.invalidate(in.From.User)
			m.fresh(in.From.User, forever)
		}
	}
	if !sealed && protection == Plain && !slices.ContainsFunc(m.waiting, func(e *entry) bool { return !e.Shown && e.In.Conversation == in.Conversation }) {
		return false
	}

	e := &entry{In: in, Tick: m.tick(), Arrived: m.now(), since: m.now(), changed: true}
	m.waiting = append(m.waiting, e)
	if sealed {
		m.store.get(lastKey(in.From, in.Conversation), &e.Floor)
		m.attempt(e)
	} else {
		e.finish(&Item{Entry: &in, Protection: protection})
	}
	m.release()
	return true
}

// forOtherDevices reports whether a message had only payloads for the devices before this one.
// Released clients send nothing else.
func (m *Machine) forOtherDevices(in Incoming) bool {
	return len(in.Payload) == 0 && in.Conversation.Group == "" && in.From.Device != 0 && (in.Kind == KindEncrypted || m.account.Seed == nil || m.isEncrypted(in.Conversation))
}

func (m *Machine) isEncrypted(c Conversation) bool {
	if c.Group != "" {
		return m.group(c.Group).Encrypted
	}
	return m.peer(c.User).Key != nil
}

func lastKey(from Address, c Conversation) string {
	return prefixLast + from.String() + "/" + c.String()
}

// retry attempts the chosen entries again, in order.
func (m *Machine) retry(chosen func(*entry) bool) {
	for _, e := range slices.Clone(m.waiting) {
		if !e.Done && chosen(e) {
			m.attempt(e)
		}
	}
	m.release()
}

var errWithheld = errors.New("the message was not encrypted for this device")

// attempt decrypts an entry, or notes what it waits for.
func (m *Machine) attempt(e *entry) {
	in := e.In
	e.checking = false
	direct := in.Conversation.Group == ""
	kind, repair, body := parseEnvelope(in.Payload)
	blocked := kind == typeBlocked && direct
	if blocked {
		kind, repair, body = parseEnvelope(body)
	}
	var d decrypted
	var err error
	switch {
	case kind == typeFiller:
		e.finish(nil)
		return
	case kind == typeHint:
		m.devicesChanged(in.From.User)
		m.fresh(m.self.User, forever)
		e.finish(nil)
		return
	case direct && (kind == typePrekey || kind == typeOlm):
		if d, err = m.decryptFrom(in.From, kind, body); err != nil && !m.read.has(in) {
			m.markBroken(in.From)
		}
	case !direct && kind == typeMegolm:
		d, err = m.decryptInGroup(in.Conversation.Group, in.From, body)
	case kind == typeWithheld || string(in.Payload) == Placeholder || m.forOtherDevices(in):
		repair, err = repair || kind == 0, errWithheld
	default: // another protocol, or a later version of this one
		e.finish(unreadable(e))
		return
	}
	if err == nil && (d.header.Signal || !d.header.Resent && (d.header.ID != canonicalID(in.ID) || m.seenFrom(d.header) != in.Conversation)) {
		err = errMalformed
	}
	if err != nil && blocked { // a blocked user gets no answer but the requests for its group messages
		e.finish(nil)
		m.requestAgain(askedOf(in.From.User), m.now().Add(claimInterval))
		return
	}
	if err != nil {
		m.failed(e, err, repair)
		return
	}

	protection, known := m.judge(in.From, d.signer, e.Tick)
	if !known {
		e.checking = true
		return
	}
	// A stranger's sessions are not kept, so they cannot displace those of the real device.
	if protection == Encrypted || !d.newSession {
		d.commit()
	}
	if d.blocked = blocked; blocked && !d.header.Control && d.header.To.Group == "" {
		e.finish(nil)
		return
	}
	m.accept(e, d, protection)
}

// seenFrom returns the conversation of a message as its recipient names it.
func (m *Machine) seenFrom(h header) Conversation {
	switch {
	case h.To.Group != "" || h.From.User == m.self.User:
		return h.To
	case h.To.User == m.self.User:
		return Conversation{User: h.From.User}
	}
	return Conversation{}
}

// accept gives a decrypted message to the first entry that waits for it. That is an earlier entry
// than carrier if the message was sent again.
func (m *Machine) accept(carrier *entry, d decrypted, protection Protection) {
	h, conversation := d.header, m.seenFrom(d.header)
	var first *entry
	reported := false
	for _, e := range m.waiting {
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
	if first == nil || (h.Resent || d.newSession) && h.Number <= first.Floor || m.read.has(first.In) {
		return
	}
	if protection == Encrypted {
		var last uint64
		m.store.get(lastKey(h.From, conversation), &last)
		m.store.put(lastKey(h.From, conversation), max(last, h.Number))
		m.learn(h, conversation)
	}
	if h.Control {
		var c control
		if json.Unmarshal(d.payload, &c) == nil {
			m.control(d, protection, c)
		}
		return
	}
	in := first.In
	if protection == Encrypted && in.Kind == KindEncrypted {
		m.read.add(&m.store, in)
	}
	// The sender cannot tell this device's ack from that of one that is not approved.
	if reported || slices.Contains(h.Confirm, m.self.User) || h.Resent || in.Kind == KindEncrypted && m.peer(m.self.User).hasUnapproved() {
		m.confirm(originOf(in), h.ID, reported)
	}
	in.Kind, in.ReplyTo, in.Payload = h.Kind, h.ReplyTo, d.payload
	first.finish(&Item{Entry: &in, Protection: protection})
}

// control carries out a message of another machine.
func (m *Machine) control(d decrypted, protection Protection, c control) {
	from, approved := d.header.From, protection == Encrypted
	if group := d.header.To.Group; group != "" {
		if approved {
			m.announced(group, from.User, c.Added)
		}
		return
	}
	if k := c.SenderKey; k != nil {
		m.addSenderKey(from, d.signer, *k)
	}
	if c.Report != nil && from.User != m.self.User {
		m.reported(from, *c.Report, approved)
	}
	if c.Help != nil && from.User == m.self.User {
		m.help(from.Device, *c.Help, approved)
	}
	if !approved {
		return
	}
	if c.Request != nil {
		m.requested(from, *c.Request, c.Report == nil, d.blocked)
	}
	if c.StatusKey != nil && !d.blocked {
		m.addStatusKey(from.User, *c.StatusKey)
	}
	if from.User == m.self.User {
		m.fromOwnDevice(from.Device, c)
	}
}
