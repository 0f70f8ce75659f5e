package user

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// send accepts or refuses a message for this user. The protocol fixes the order of the
// checks: a duplicate is answered before any block or quota applies, and a send that is
// out of order is refused before it could be given an order.
func (t *stepper) send(m *nodepb.Send, ask *nodepb.Ask) {
	o := m.GetOrigin()
	c := t.conv(o.GetUser())
	snd := c.sender(o.GetDevice())
	if r, ok := snd.find([16]byte(m.GetId())); ok { // even if the account has been deleted since
		t.resolve(snd, m)
		t.accepted(m, ask, &nodepb.Sent{Tag: m.GetTag(), Order: r.order, Time: r.time, Duplicate: true})
		return
	}
	if !t.exists() {
		if inOrder(snd, m) {
			t.noteRefused(snd, m)
		}
		t.refuse(m, ask, fault.New(fault.NotFound, "", "to.user: there is no such user"))
		return
	}
	if !inOrder(snd, m) {
		t.refuse(m, ask, fault.New(fault.FailedPrecondition, fault.ReasonOutOfOrder,
			"id: an earlier send to this conversation was not accepted; send again from there"))
		return
	}
	if f := t.mismatch(m); f != nil {
		t.noteRefused(snd, m)
		t.refuse(m, ask, f)
		return
	}
	if f := t.checkQuota(c, m); f != nil {
		t.refuse(m, ask, f)
		return
	}
	t.accept(c, snd, m, ask)
}

// inOrder reports whether all earlier sends of the session to this user are decided. A
// REST send has no session and no predecessor.
func inOrder(snd *sender, m *nodepb.Send) bool {
	switch session := m.GetOrigin().GetSession(); {
	case session == 0:
		return true
	case session > snd.session:
		return m.GetPrevious() == 0
	case session < snd.session:
		return false
	}
	return m.GetNumber() > snd.number && m.GetPrevious() <= snd.number
}

// noteRefused records in memory that a send was finally refused, so that its successors
// are in order. If that is lost, they are refused as out of order and sent again with
// another predecessor.
func (t *stepper) noteRefused(snd *sender, m *nodepb.Send) {
	if s := m.GetOrigin().GetSession(); s != 0 {
		snd.session, snd.number = s, m.GetNumber()
	}
}

// resolve durably moves a sender past a duplicate, since later sends name it as their
// predecessor. A duplicate that is out of order is answered, but does not replace the
// predecessor that was refused.
func (t *stepper) resolve(snd *sender, m *nodepb.Send) {
	s, n := m.GetOrigin().GetSession(), m.GetNumber()
	if s == 0 || !inOrder(snd, m) {
		return
	}
	snd.session, snd.number = s, n
	t.put(mailbox.Sender, mailbox.SenderSuffix(m.GetOrigin().GetUser(), snd.device), snd.fill(&storepb.Sender{}))
}

// mismatch compares per-device payloads with the devices they are for: this
// user's, and the sender's others.
func (t *stepper) mismatch(m *nodepb.Send) *nodepb.Fault {
	if len(m.GetPayloads()) == 0 {
		return nil
	}
	o := m.GetOrigin()
	var want []*nodepb.DeviceRef
	for _, d := range t.devices {
		if t.id != o.GetUser() || d.number() != o.GetDevice() {
			want = append(want, &nodepb.DeviceRef{User: t.id, Device: d.number()})
		}
	}
	if t.id != o.GetUser() {
		for _, n := range m.GetOthers() {
			want = append(want, &nodepb.DeviceRef{User: o.GetUser(), Device: n})
		}
	}
	f := fault.New(fault.FailedPrecondition, fault.ReasonDevicesMismatch, "payloads: they do not match the devices this message is for")
	for _, p := range m.GetPayloads() {
		ref := &nodepb.DeviceRef{User: p.GetUser(), Device: p.GetDevice()}
		i := slices.IndexFunc(want, func(w *nodepb.DeviceRef) bool { return proto.Equal(w, ref) })
		if i < 0 {
			f.Extra = append(f.GetExtra(), ref)
			continue
		}
		want = slices.Delete(want, i, i+1)
	}
	f.Missing = want
	if len(f.GetMissing())+len(f.GetExtra()) == 0 {
		return nil
	}
	return f
}

// checkQuota returns the reason why there is no space for a message, or nil. A message
// that will be discarded needs none.
func (t *stepper) checkQuota(c *conv, m *nodepb.Send) *nodepb.Fault {
	size := maxEntrySize(m)
	switch {
	case t.ctx.OutboxFull:
		return outboxFull()
	case m.GetCopiesFull():
		return fault.CopiesFull()
	case t.ignores(m.GetOrigin().GetUser()):
		return nil
	case t.entries >= t.settings.MailboxEntries || t.bytes+size > t.settings.MailboxBytes:
		return fault.New(fault.MailboxFull, "", "to.user: the mailbox is full")
	case c.entries >= t.settings.MailboxEntries/limits.SenderShare || c.bytes+size > t.settings.MailboxBytes/limits.SenderShare:
		return fault.New(fault.MailboxFull, fault.ReasonSenderShare, "to.user: your share of the mailbox is full")
	}
	return nil
}

// maxEntrySize is an upper bound for the stored size of a message.
func maxEntrySize(m *nodepb.Send) int {
	const overhead, each = 112, 20 // tags, lengths, numbers, the id
	size := overhead + 2*len(m.GetOrigin().GetUser()) + len(m.GetReplyTo()) + len(m.GetPayload())
	for _, p := range m.GetPayloads() {
		size += each + len(p.GetPayload())
	}
	return size
}

func outboxFull() *nodepb.Fault {
	return fault.New(fault.Unavailable, "", "the shard is behind with its deliveries; try again")
}

// acceptRows holds an Accept mutation in one allocation.
type acceptRows struct {
	mutation storepb.Mutation
	op       storepb.Mutation_Accept
	accept   storepb.Accept
	sender   storepb.Sender
	mailbox  storepb.MailboxRow
	results  storepb.Results
	ids      [16 * mailbox.ResultsInRow]byte
	orders   [mailbox.ResultsInRow]uint64
	times    [mailbox.ResultsInRow]uint64
}

// of links the parts of the mutation, except the entry.
func (x *acceptRows) of(snd *sender) *storepb.Accept {
	x.mutation.Op, x.op.Accept = &x.op, &x.accept
	x.accept.Sender, x.accept.Results, x.accept.Mailbox = snd.fill(&x.sender), &x.results, &x.mailbox
	return &x.accept
}

// row fills in the row of results that holds the sender's last send.
func (x *acceptRows) row(snd *sender) {
	accepted := snd.accepted
	first, n := mailbox.ResultsAt(mailbox.ResultRow(accepted), accepted)
	var before result
	for i := range n {
		r := &snd.results[place(first)+i]
		copy(x.ids[16*i:], r.id[:])
		x.orders[i], x.times[i] = r.order-before.order, r.time-before.time
		before = *r
	}
	x.results.Ids, x.results.Orders, x.results.Times = x.ids[:16*n], x.orders[:n], x.times[:n]
}

// delivery holds the entry and the replies of an accepted message in one allocation.
type delivery struct {
	entry   storepb.Entry
	body    storepb.Entry_Message
	message storepb.Message
	sent    nodepb.Sent
	push    nodepb.Push // to the first device
}

// accept gives the message its order, time and seq.
func (t *stepper) accept(c *conv, snd *sender, m *nodepb.Send, ask *nodepb.Ask) {
	o := m.GetOrigin()
	knew := t.contact(o.GetUser())
	c.lastOrder++
	t.noteContact(o.GetUser(), knew)
	res := result{id: [16]byte(m.GetId()), order: c.lastOrder, time: t.nextTime(m.GetAfter())}
	snd.accepted, snd.order = snd.accepted+1, res.order
	if o.GetSession() != 0 {
		snd.session, snd.number = o.GetSession(), m.GetNumber()
	}
	snd.keep(snd.accepted, res)
	x, out := t.kind.scratch.acceptRows(), &delivery{}
	a, msg := x.of(snd), &out.message
	a.Peer, a.Device = c.peer, o.GetDevice()
	x.row(snd)
	msg.Id, msg.From, msg.Device, msg.Peer = m.GetId(), c.peer, o.GetDevice(), c.peer
	msg.Order, msg.Time, msg.Kind, msg.ReplyTo = res.order, res.time, m.GetKind(), m.GetReplyTo()
	msg.Payload, msg.Payloads = m.GetPayload(), payloadsOf(m, t.id)
	expires := t.ttl(m.GetTtl())
	discard := t.ignores(o.GetUser())
	if !discard {
		a.Entry, out.body.Message = &out.entry, msg
		a.Entry.Seq, a.Entry.Expires, a.Entry.Body = t.nextSeq(), expires, &out.body
		if o.GetUser() == t.id {
			a.Entry.Skip = o.GetDevice()
		}
	}
	x.mailbox.LastSeq, x.mailbox.LastTime = t.lastSeq, t.lastTime
	t.mutate(&x.mutation)
	out.sent.Tag, out.sent.Order, out.sent.Time = m.GetTag(), res.order, res.time
	t.accepted(m, ask, &out.sent)
	if discard {
		c.lose(res.order)
		c.advance()
		t.progress(nil, nil, o.GetUser())
	} else {
		t.addToIndex(a.GetEntry(), &out.push)
		c.entries++
		c.bytes += int(t.index[len(t.index)-1].size)
		c.open = append(c.open, res.order)
		t.dropUnwanted(a.GetEntry())
	}
	if o.GetUser() != t.id && (m.GetCopy() || len(m.GetOthers()) > 0) {
		t.relay(copyStep(msg, m, t.id, expires))
	}
}

// dropUnwanted deletes an entry that no device will ack: a note from a user's only device
// to itself.
func (t *stepper) dropUnwanted(e *storepb.Entry) {
	if e.GetSkip() == 0 || len(t.devices) != 1 || t.devices[0].number() != e.GetSkip() {
		return
	}
	t.conv(t.id).settle(e.GetMessage().GetOrder())
	t.remove(e.GetSeq())
	t.progress([]uint64{e.GetSeq()}, nil)
}

// copyStep is the message as the sender's other devices see it.
func copyStep(msg *storepb.Message, m *nodepb.Send, to string, expires uint64) *storepb.Step {
	from := m.GetOrigin().GetUser()
	return &storepb.Step{To: from, Expires: expires, Body: &storepb.Step_Copy{Copy: &storepb.Message{
		Id: msg.GetId(), From: from, Device: msg.GetDevice(), Peer: to, Order: msg.GetOrder(), Time: msg.GetTime(),
		Kind: msg.GetKind(), ReplyTo: msg.GetReplyTo(), Payload: msg.GetPayload(), Payloads: payloadsOf(m, from),
	}}}
}

func payloadsOf(m *nodepb.Send, user string) []*storepb.DevicePayload {
	var out []*storepb.DevicePayload
	for _, p := range m.GetPayloads() {
		if p.GetUser() == user {
			out = append(out, &storepb.DevicePayload{Device: p.GetDevice(), Payload: p.GetPayload()})
		}
	}
	return out
}

func (t *stepper) accepted(m *nodepb.Send, ask *nodepb.Ask, sent *nodepb.Sent) {
	if ask != nil {
		t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Sent{Sent: sent}})
		return
	}
	t.reply(m.GetOrigin().GetConn(), sent)
}

func (t *stepper) refuse(m *nodepb.Send, ask *nodepb.Ask, f *nodepb.Fault) {
	if ask != nil {
		t.fail(ask, f)
		return
	}
	t.reply(m.GetOrigin().GetConn(), &nodepb.Refused{Tag: m.GetTag(), Fault: f})
}
