package user

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// send accepts or refuses a message for this user. The protocol fixes the order of the
// checks: a duplicate is answered before any block or quota applies, and a send that is
// out of order is refused before it could be given an order.
func (t *stepper) send(m *nodepb.Send, ask *nodepb.Ask) {
	o := m.GetOrigin()
	c := t.conv(o.GetUser())
	snd := c.sender.Of(m)
	if r, ok := snd.Find(m); ok { // even if the account has been deleted since
		if row := snd.PassDuplicate(t.id, m); row != nil {
			t.mutate(row)
		}
		t.effect(actor.Acceptance(m, ask, &nodepb.Sent{Tag: m.GetTag(), Order: r.Order, Time: r.Time, Duplicate: true}))
		return
	}
	var f *nodepb.Fault
	switch {
	case !t.exists():
		f = fault.New(fault.NotFound, "", "to.user: there is no such user")
		snd.Pass(m)
	case !snd.InOrder(m):
		f = dedup.OutOfOrder()
	default:
		if f = t.mismatch(m); f != nil {
			snd.Pass(m)
		} else {
			f = t.checkQuota(c, m)
			if t.unstored = t.webhookOnly(f); t.unstored {
				f = nil
			}
		}
	}
	if f != nil {
		t.effect(actor.Refusal(m, ask, f))
		return
	}
	t.accept(c, snd, m, ask)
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

// checkQuota makes space for a message, or returns the reason why there is none. A message
// that will be discarded needs none.
func (t *stepper) checkQuota(c *conv, m *nodepb.Send) *nodepb.Fault {
	switch {
	case t.ctx.OutboxFull:
		return outboxFull()
	case m.GetCopiesFull():
		return fault.CopiesFull()
	case t.ignores(m.GetOrigin().GetUser()):
		return nil
	}
	return t.makeSpace(c, maxEntrySize(m))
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

// delivery holds the entry and the replies of an accepted message in one allocation.
type delivery struct {
	entry   storepb.Entry
	body    storepb.Entry_Message
	message storepb.Message
	sent    nodepb.Sent
	push    nodepb.Push // to the first device
}

// accept gives the message its order, time and seq.
func (t *stepper) accept(c *conv, snd *dedup.Device, m *nodepb.Send, ask *nodepb.Ask) {
	o := m.GetOrigin()
	ignored := t.ignores(o.GetUser())
	wrapped := ignored && admitBlockedKey(t, c, m)
	t.uncountFormer(c)
	knew, silent := t.contact(o.GetUser()), isSilent(m) && t.ctx.Level >= feature.Recovery && !t.hasWritten(c)
	t.skipOrders(c)
	c.lastOrder++
	if silent {
		c.silent = c.lastOrder // stored with the watermark, which every CONTROL message writes
	}
	t.noteContact(o.GetUser(), knew)
	order, time := c.lastOrder, t.nextTime(m.GetAfter())
	x, out := t.kind.scratch.acceptRows(), &delivery{}
	snd.Accept(m, order, time, x)
	a, msg := &x.Accept, &out.message
	msg.Id, msg.From, msg.Device, msg.Peer = m.GetId(), c.peer, o.GetDevice(), c.peer
	msg.Order, msg.Time, msg.Kind, msg.ReplyTo = order, time, m.GetKind(), m.GetReplyTo()
	msg.Payload, msg.Payloads = m.GetPayload(), payloadsOf(m, t.id)
	expires := t.ttl(m.GetTtl())
	if wrapped {
		wrapBlocked(msg)
	} else if !ignored {
		t.raiseAccepted(msg)
	}
	discard := ignored || t.unstored
	if !discard || wrapped {
		a.Entry, out.body.Message = &out.entry, msg
		a.Entry.Seq, a.Entry.Expires, a.Entry.Body = t.nextSeq(), expires, &out.body
		if o.GetUser() == t.id {
			a.Entry.Skip = o.GetDevice()
		}
		t.markEntry(a.GetEntry(), msg, m.GetPush())
	}
	x.Mailbox.LastSeq, x.Mailbox.LastTime = t.lastSeq, t.lastTime
	t.mutate(&x.Mutation)
	out.sent.Tag, out.sent.Order, out.sent.Time = m.GetTag(), order, time
	t.effect(actor.Acceptance(m, ask, &out.sent))
	if a.GetEntry() != nil {
		t.addToIndex(a.GetEntry(), a.GetEntry(), &out.push)
		c.entries++
		c.bytes += int(t.index[len(t.index)-1].size)
		c.open = append(c.open, order)
		t.dropUnwanted(a.GetEntry())
	}
	if discard {
		c.lose(order)
		c.advance()
		t.progress(nil, nil, o.GetUser())
	}
	copied := o.GetUser() != t.id && (m.GetCopy() || len(m.GetOthers()) > 0)
	t.listAccepted(c, m, msg, copied, discard)
	if copied {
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
	var generation uint32
	if msg.GetDevice() == 0 {
		generation = m.GetOrigin().GetGeneration()
	}
	return &storepb.Step{To: from, Expires: expires, Body: &storepb.Step_Copy{Copy: &storepb.Message{
		Id: msg.GetId(), From: from, Device: msg.GetDevice(), Peer: to, Order: msg.GetOrder(), Time: msg.GetTime(),
		Kind: msg.GetKind(), ReplyTo: msg.GetReplyTo(), Payload: m.GetPayload(), Payloads: payloadsOf(m, from), Generation: generation,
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
