package user

import (
	"fmt"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// dropReason tells a trace why a message will not reach a device.
type dropReason string

const (
	dropBlocked     dropReason = "blocked"
	dropWebhookOnly dropReason = "webhook_only"
	dropExpired     dropReason = "expired"
	dropQuota       dropReason = "quota"
	dropRemoved     dropReason = "removed"
	dropNoDevice    dropReason = "device_unlinked"
	dropAccount     dropReason = "account_deleted"
)

// tracing adds events to a step's output while an operator traces this user, or the sender of a message.
// It changes no mutation and no effect.
type tracing struct{ u *State }

func tracingOf(u *State) tracing { return tracing{u} }

func (t tracing) note(e observe.Event) { t.u.out.Events = append(t.u.out.Events, e) }

// answered notes that a send is accepted or a duplicate, and if it is discarded.
func (t tracing) answered(in *intake, what observe.What, order uint64) {
	if !t.u.ctx.Traced.Has(t.u.id, in.sender()) {
		return
	}
	e := observe.OfSend(what, t.u.id, in.m, order)
	t.note(e)
	if !in.discarded() {
		return
	}

	e.What, e.User, e.Device, e.Reason = observe.Discarded, t.u.id, 0, string(dropWebhookOnly)
	if in.ignored {
		e.Reason = string(dropBlocked)
	}
	t.note(e)
}

// message notes an event of a message that is at hand, and reports whether that is traced.
func (t tracing) message(what observe.What, m *storepb.Message, seq uint64, why dropReason) bool {
	if m == nil || !t.u.ctx.Traced.Has(t.u.id, m.GetFrom()) {
		return false
	}
	e := observe.OfMessage(what, t.u.id, m)
	e.Seq, e.Reason = seq, string(why)
	t.note(e)
	return true
}

// missed notes the entries that a group's branch had deleted before the user came for them.
func (t tracing) missed(id string, orders []*storepb.Range) {
	if !t.u.ctx.Traced.Has(t.u.id) {
		return
	}
	for _, r := range orders {
		reason := fmt.Sprintf("%s: up to order %d", dropExpired, r.GetLast())
		t.note(observe.Event{What: observe.Discarded, To: id, Order: r.GetFirst(), User: t.u.id, Reason: reason})
	}
}

// acked notes a device's ack of an entry.
func (t tracing) acked(d *device, it *item) {
	if t.u.ctx.Traced.Anyone() && d.gets(it) {
		t.entry(observe.Acked, it, d.number(), "")
	}
}

// discarded notes that an entry leaves the mailbox, unless that is the ordinary end of an acked one.
func (t tracing) discarded(it *item, why dropReason) {
	ordinary := why == dropNoDevice && (it.acked || it.kind != itemInbound)
	if t.u.ctx.Traced.Anyone() && !ordinary {
		t.entry(observe.Discarded, it, 0, why)
	}
}

// entry notes an event of a stored entry, if that is a traced message.
func (t tracing) entry(what observe.What, it *item, device uint32, why dropReason) {
	traced := t.u.ctx.Traced
	wanted := it.traced || traced.Has(t.u.id) || it.kind == itemInbound && traced.Has(it.peer)
	if !wanted || it.order == 0 {
		return
	}

	m := t.read(it)
	if m == nil {
		m = t.outline(it)
	}
	if m != nil {
		e := observe.OfMessage(what, t.u.id, m)
		e.Device, e.Seq, e.Reason = device, it.seq, string(why)
		t.note(e)
	}
}

// read returns an entry's message, or nil. Ids in the index would cost every user memory.
func (t tracing) read(it *item) *storepb.Message {
	rows, key := t.u.ctx.Rows, it.seq
	if it.group && rows != nil {
		rows, key = rows.Local(group.BranchID(it.peer)), it.order
	}
	if rows == nil || len(t.u.out.Events) >= limits.TraceLookups {
		return nil
	}

	var e storepb.Entry
	if data, _, err := rows.Get(byte(mailbox.Entry), mailbox.U64(key)); err != nil || e.UnmarshalVT(data) != nil {
		return nil // the host sees a failed read of the disk by itself
	}
	return e.GetMessage()
}

// outline returns what the index knows of a message, or nil for an entry that may be none.
func (t tracing) outline(it *item) *storepb.Message {
	m := &storepb.Message{Peer: it.peer, Order: it.order}
	switch {
	case it.kind == itemEvent:
		return nil
	case it.kind == itemCopy:
		m.From = t.u.id
	case !it.group:
		m.From = it.peer
	}
	return m
}
