package ledger

import "math"

// AddGroupFlow opens a group flow and returns its index. Its receivers are the other members, one
// device each. created is the group's order before the first message.
func (l *Ledger) AddGroupFlow(members int, created uint64) int {
	l.flows = append(l.flows, flow{
		group: true, first: 1, want: uint32(members), base: uint32(len(l.receivers)), order: created, acked: created, shown: created,
	})
	l.receivers = append(l.receivers, make([]receiver, members)...)
	return len(l.flows) - 1
}

// AddChannelFlow is AddGroupFlow for a channel, whose posts get no receipts.
func (l *Ledger) AddChannelFlow(subscribers int, created uint64) int {
	f := l.AddGroupFlow(subscribers, created)
	l.flows[f].channel = true
	return f
}

// deliverToMember is Deliver for a group flow. An entry only counts its receivers, so a delivery
// counts only if it is later than the member's last. An overtaken message also stays missing.
func (l *Ledger) deliverToMember(f, r int, number, order uint64) (int64, bool) {
	to := &l.receivers[int(l.flows[f].base)+r]
	switch e, gone := l.known(f, number); {
	case gone, e != nil && number == to.number:
		l.tally.Duplicates++
	case e == nil, e.state&refused != 0:
		l.tally.Phantoms++
	case number < to.number:
		l.tally.OutOfOrder++
	default:
		to.number, to.order = number, order
		l.tally.Delivered++
		e.got++
		l.setOrder(e, order)
		at := e.intended
		l.settle(f)
		return at, true
	}
	return 0, false
}

// ReachedAll reports whether every receiver has a message that was delivered to one.
func (l *Ledger) ReachedAll(f int, number uint64) bool {
	e := l.at(f, number)
	return e == nil || e.got == l.flows[f].want
}

// ackedByAll returns the highest order that every member has acked.
func (l *Ledger) ackedByAll(fl *flow) uint64 {
	order := uint64(math.MaxUint64)
	for _, member := range l.receivers[fl.base : fl.base+fl.want] {
		order = min(order, member.acked)
	}
	return order
}
