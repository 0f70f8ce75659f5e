package main

import (
	"context"
	"fmt"

	"github.com/rookery-im/rookery/bench/report"
)

// The scenarios groups and channel are the phases active and channel of rookery bench groups. One user sends,
// and every message is accounted for at every other member.
//
// For NATS a group is one subject, and for ejabberd a room (XEP-0045), whose members answer <r/>. Both accept a
// message by returning it to its sender. They reach only connected members, write nothing to disk, and tell
// the sender nothing about delivery. Rookery syncs a group message three times before delivering it, and tracks
// every member. Rookery's channel is the closer match to a subject, but still syncs each post first and keeps it.
//
// ejabberd's room gets 5 messages/s instead of 50, which is about all that the room can deliver on two cores.
// Its time to the last member at 10 messages/s is then that of a growing queue.

// slowRate is the messages a second at which the time to the last member is measured.
const slowRate = 10

// groups is the two active phases of Rookery's scenario of that name.
func groups(ctx context.Context, b *bench, r *report.Result) error {
	if err := b.joinGroup(ctx, b.opts.members-1); err != nil {
		return err
	}
	active, err := b.runDrive(ctx, "active", drive{rate: b.opts.rate})
	if err != nil {
		return err
	}
	slow, err := b.runDrive(ctx, "active, 10/s", drive{rate: slowRate})
	r.Phases = append(r.Phases, active, slow)
	r.ActiveMember.Micros, r.DeliveriesPerSecond, r.LastMemberMs = active.DeliveryMicros(), active.DeliveriesPerSecond, slow.LastMemberMs
	return err
}

// channel is the channel phase of Rookery's groups scenario.
func channel(ctx context.Context, b *bench, r *report.Result) error {
	if err := b.joinGroup(ctx, b.opts.subscribers); err != nil {
		return err
	}
	p, err := b.runDrive(ctx, "channel", drive{rate: slowRate})
	r.Phases = append(r.Phases, p)
	r.Subscriber.Micros, r.LastSubscriberMs = p.DeliveryMicros(), p.LastMemberMs
	return err
}

// joinGroup connects user 0, who sends, and the members who receive.
func (b *bench) joinGroup(ctx context.Context, members int) error {
	p := b.peer
	if p.newGroupProtocol == nil {
		return fmt.Errorf("%s has no group scenario; choose nats or ejabberd", p.name)
	}
	if err := b.createClients(p.newGroupProtocol, make([]int32, 1+members), 1, 0); err != nil {
		return err
	}
	b.fleet.book.members = make([]uint64, members)
	if err := b.connect(ctx, 0, 1); err != nil { // the first to join creates the room
		return err
	}
	return b.connect(ctx, 1, 1+members)
}

// fromGroup records a group message that reached user i. Both servers also return a message
// to its sender, which counts as its acceptance.
func (f *fleet) fromGroup(i int, payload []byte) {
	from, number, ok := f.intact(payload)
	switch {
	case !ok:
		f.book.tally.Corrupt++
		f.problem("%s received a message that was never sent: %.60q", user(i), payload)
	case i == from:
		f.accepted(i, number)
	default:
		if at, fresh, last := f.book.deliverToMember(i-1, number); fresh {
			f.lastArrived = f.now()
			f.measured(f.latencies.deliver, at)
			if last {
				f.measured(f.latencies.last, at)
			}
		}
	}
}

// deliverToMember records that a message of chat 0 reached a member, and reports whether that
// was the last one. A message only counts its members, so an overtaken one also stays missing.
func (a *account) deliverToMember(member int, number uint64) (intended int64, fresh, last bool) {
	m, known := a.find(0, number)
	switch {
	case !known, m != nil && m.state&refused != 0:
		a.tally.Phantoms++
	case m == nil || number == a.members[member]:
		a.tally.Duplicates++
	case number < a.members[member]:
		a.tally.OutOfOrder++
	default:
		a.members[member] = number
		a.tally.Delivered++
		m.got++
		intended, last = m.intended, int(m.got) == len(a.members)
		if last {
			a.enter(0, m, delivered|receipted) // a group message has no receipt
		}
		return intended, true, last
	}
	return 0, false, false
}
