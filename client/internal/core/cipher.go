package core

import (
	"slices"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Cipher is the end-to-end encryption of a machine. It is an interface because it draws random
// numbers. Its records are written in the same batch as the machine's own of that step.
type Cipher interface {
	Sealer
	// Bind names the device. It discards the keys of any other.
	Bind(user string, device uint32)
	// Erase returns the writes that remove an unlinked device's keys and messages from the store.
	Erase() []Record
	// SetForbidden says whether the server forbids encryption.
	SetForbidden(bool)
	// Settle reports a message's result.
	Settle(s *clientpb.Send, r Result)
	// Receive sees each event before the application. It returns the event to deliver, or nil if
	// there is none now. With wait, the event must be passed again after Resume.
	Receive(e Event) (deliver Event, wait bool)
	// Peek returns the i-th of the events that go before the inbox, or nil. Take removes it.
	Peek(i int) Event
	Take(i int)
	// ReadLimit lowers a read mark to what the application could show.
	ReadLimit(c *clientpb.Conversation, order uint64) uint64
	Flush() Flushed
}

// Sealer sees each message before each transmission.
type Sealer interface {
	// Seal returns what to transmit for a message, or its refusal. If both are nil, the message
	// must wait for Resume.
	Seal(s *clientpb.Send, queuedAt time.Time) (*clientpb.Send, *clientpb.Error)
	// Mismatch reports that a message named the wrong devices, or an old epoch of its group.
	Mismatch(*clientpb.Send)
}

// sealer returns the cipher, the guard, or nil.
func (cfg *Config) sealer() Sealer {
	if cfg.Cipher != nil {
		return cfg.Cipher
	}
	return cfg.Guard
}

// Flushed is what a cipher has done since its last Flush.
type Flushed struct {
	Write
	Sends  []*clientpb.Send
	Wake   time.Time // when to call Flush again
	Resume bool      // the messages that wait for the cipher must try again
}

// OwnMessage is the outbox entry of a message of the cipher, which keeps the content itself.
func OwnMessage(id string, to *clientpb.Conversation) *clientpb.Send {
	return &clientpb.Send{Id: id, To: to, Kind: clientpb.Kind_CONTROL, ReplyTo: ownMarker}
}

// ownMarker is no message id, so the server would refuse it from an application.
const ownMarker = "e2ee"

// IsOwn reports whether OwnMessage made the message.
func IsOwn(s *clientpb.Send) bool {
	return s.GetReplyTo() == ownMarker && s.GetKind() == clientpb.Kind_CONTROL && len(s.GetPayload()) == 0
}

// OwnUnsent counts the cipher's messages that have no result yet.
func (m *Machine) OwnUnsent() int { return m.outbox.own }

// Resume reports that the sealer has changed, so that what waited for it may go on.
type Resume struct{}

func (Resume) input() {}

// flushCipher stores the cipher's changes, and reports whether there may be more to send.
func (m *Machine) flushCipher() bool {
	if m.env.cfg.Cipher == nil || m.conn.why == StoreBroken {
		return false
	}
	if m.auth.device.Former != 0 { // the cipher has a device that is gone, until the next Bind
		m.cipherAt = time.Time{}
		return false
	}
	w := m.env.cfg.Cipher.Flush()
	m.cipherAt = w.Wake
	if w.Resume {
		m.outbox.resumeLanes()
	}
	for _, s := range w.Sends { // they are past the queue's limit, because dropping one would lose a key
		if value, err := pendingValue(s, nil); err == nil {
			m.outbox.next++
			m.outbox.add(&entry{pos: m.outbox.next, send: s})
			w.Records = append(w.Records, Record{Key: outKey(m.outbox.next), Value: value})
		}
	}
	if len(w.Records) > 0 || w.Sync {
		m.env.write(w.Sync, w.Records...)
	}
	if w.Purge {
		m.env.do(Write{Purge: true})
	}
	return len(w.Sends) > 0 || w.Resume
}

// bindCipher must run before the cipher is used in a step, because the step may have changed the device.
func (m *Machine) bindCipher() {
	if m.env.cfg.Cipher != nil && m.auth.device.Device != 0 {
		m.env.cfg.Cipher.Bind(m.auth.device.User, m.auth.device.Device)
		if m.conn.state == online {
			m.env.cfg.Cipher.SetForbidden(m.conn.cannot.Encrypt)
		}
	}
}

// resumeLanes lets the lanes that waited for the cipher try again.
func (o *outbox) resumeLanes() {
	for _, l := range o.lanes {
		if l.sealing {
			l.sealing = false
			o.enqueue(l)
		}
	}
}

// namesOldDevices reports whether the server's refusal only asks the cipher to look up the devices, or the group, again.
func namesOldDevices(x *clientpb.Error) bool {
	return x.GetReason() == "devices_mismatch" || x.GetReason() == "members_changed"
}

// concernsConversation reports whether the cipher's refusal is about somebody's devices or keys, and not
// about the message. The application may send such a message again once they have changed.
func concernsConversation(x *clientpb.Error) bool {
	return slices.Contains([]string{"no_readable_device", "device_not_approved", "safety_number_changed"}, x.GetReason())
}

// pipelined bounds the messages in flight behind one with a payload for each device. All conversations share
// the session with another device of this user, their copies can overtake each other, and Olm keeps 40 skipped keys.
const pipelined = 32

// pace decides whether the client may send later messages while a message with a payload for
// each device is unanswered. That needs keep_order, or the later messages would overtake after
// a devices_mismatch. Two kinds of message still go alone:
//
//   - The first message, and any after a refusal. Each attempt uses up message keys, of which a recipient skips
//     2,000 at most. Giving up a message that was refused with keep_order also costs the connection.
//   - The cipher's own messages. Each attempt gets a new number, which must stay below the numbers of later messages.
func (o *outbox) pace(l *lane, e *entry, wire *clientpb.Send) {
	switch sealed := len(e.send.GetPayloads()) == 0; {
	case len(wire.GetPayloads()) == 0:
		l.ahead = 0
	case sealed && o.conn.keepsOrder && l.accepted && !e.own:
		l.ahead, wire.KeepOrder = pipelined, true
	default:
		l.ahead = 1
	}
}

// place returns where a new message goes in its lane. Keys must not wait behind a long queue, so in a
// direct conversation the cipher's messages pass those that the server cannot have seen.
func (l *lane) place(e *entry) int {
	if !e.own || e.send.GetTo().GetGroup() != "" {
		return len(l.list)
	}
	i := min(1, len(l.list))
	for i < len(l.list) && (l.list[i].tried || l.list[i].own) {
		i++
	}
	return i
}

// deliverDecrypted gives the cipher's next event to the waiting Fetch, if it has one.
func (in *inbox) deliverDecrypted() bool {
	if in.env.cfg.Cipher == nil || in.conn.why == StoreBroken || in.mustWait() {
		return false
	}
	e := in.env.cfg.Cipher.Peek(countDecrypted(in.lent))
	if e == nil {
		return false
	}
	in.handOver(item{event: e, decrypted: true})
	return true
}

// checkFirst shows the inbox's first item to the cipher, and reports whether it may go on.
func (in *inbox) checkFirst() bool {
	it := &in.items[0]
	_, post := it.event.(*clientpb.Post)
	if in.env.cfg.Cipher == nil || it.checked || it.event == nil || it.channel != nil && !post {
		return true
	}
	e, wait := in.env.cfg.Cipher.Receive(it.event)
	if !wait {
		it.event, it.checked = e, true
	}
	return !wait
}
