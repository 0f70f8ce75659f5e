package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// messageFeature lets a device without a session send, list, long-poll, ack and read.
func messageFeature() userFeature {
	return userFeature{handlers: []handler{
		{
			body: (*nodepb.Ask_Send)(nil), public: true,
			run: func(t *stepper, ask *nodepb.Ask) { t.send(ask.GetSend(), ask) },
		},
		{body: (*nodepb.Ask_List)(nil), run: (*stepper).list},
		{
			body: (*nodepb.Ask_AckUpTo)(nil), run: (*stepper).ackByRest,
		},
		{
			body: (*nodepb.Ask_Read)(nil), level: feature.Accounts, run: (*stepper).readByRest,
		},
	}}
}

// list answers with the entries that wait for the device, or parks the request.
func (t *stepper) list(ask *nodepb.Ask) {
	d, m := t.device(ask.GetDevice()), ask.GetList()
	if m.GetAfter() > t.lastSeq {
		// No device was given this seq. Waiting after it would skip earlier entries.
		t.fail(ask, fault.New(fault.InvalidArgument, "", "after: it is beyond the last entry of the mailbox"))
		return
	}
	after := max(m.GetAfter(), d.acked())
	if m.GetPeer() == "" && len(m.GetId()) == 0 {
		t.confirmSkipped(d, after)
	}
	upTo, end := t.page(d, after, int(m.GetLimit()), limits.PageBytes)
	ephemeral := t.takePolled(d, m)
	if m.GetPark() != nil {
		t.notePoll(d)
	}
	if m.GetPark() != nil && upTo == after && end && len(ephemeral) == 0 {
		t.park(ask, actor.Attachment{Conn: m.GetPark().GetConn(), Device: d.number(), Pushed: after})
		return
	}
	t.effect(actor.ReadRows{Query: pageQuery{
		Request: ask.GetRequest(), Device: d.number(), After: after, Head: t.head, UpTo: upTo, End: end, Peer: m.GetPeer(), ID: m.GetId(),
		Hidden: d.hidden(), Skipped: t.tellSkipped(d, false, func() uint64 { return upTo }), Shared: len(t.devices) > 1, Ephemeral: ephemeral,
	}})
}

// ackByRest moves the cursor of a device that reads by REST. The actor does not remember
// what such a device was given, so it refuses only a seq that does not exist.
func (t *stepper) ackByRest(ask *nodepb.Ask) {
	d, seq := t.device(ask.GetDevice()), ask.GetAckUpTo().GetSeq()
	switch {
	case seq > t.lastSeq:
		t.fail(ask, fault.New(fault.InvalidArgument, "", "seq: it is beyond what was delivered to this device"))
	case t.ctx.OutboxFull:
		t.fail(ask, outboxFull())
	default:
		t.ackUpTo(d, seq)
		t.done(ask)
	}
}

// readByRest marks messages as read. As with an ack, the device may have been given any entry.
func (t *stepper) readByRest(ask *nodepb.Ask) {
	m := &nodepb.Read{Peer: ask.GetRead().GetPeer(), Order: ask.GetRead().GetOrder(), Written: t.lastSeq}
	if f := t.readUpTo(t.device(ask.GetDevice()), m, ""); f != nil {
		t.fail(ask, f)
		return
	}
	t.done(ask)
}

// park makes a long poll wait. Parking promises nothing, so it needs no batch. Woken is
// only a hint to ask again, and is sent once the new entry is durable.
func (t *stepper) park(ask *nodepb.Ask, p actor.Attachment) {
	waiting := 0
	for _, q := range t.parked {
		if q.Device == p.Device {
			waiting++
		}
	}
	if waiting >= limits.ParkedPerDevice {
		t.fail(ask, fault.New(fault.RateLimited, "", "wait: this device has reached the limit of %d waiting requests", limits.ParkedPerDevice))
		return
	}
	t.parked = append(t.parked, p)
}

// wake ends the wait of the long polls that match.
func (t *stepper) wake(match func(actor.Attachment) bool) {
	t.parked = slices.DeleteFunc(t.parked, func(p actor.Attachment) bool {
		if match(p) {
			t.reply(p.Conn, &nodepb.Woken{})
			return true
		}
		return false
	})
}

// unpark forgets a long poll that has ended.
func (t *stepper) unpark(m *nodepb.Unpark) {
	t.parked = slices.DeleteFunc(t.parked, func(p actor.Attachment) bool { return p.Conn == m.GetOrigin().GetConn() })
}
