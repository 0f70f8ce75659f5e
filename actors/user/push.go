package user

import (
	"slices"
	"sort"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/internal/job"
	"github.com/rookery-im/rookery/internal/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// This file decides when a device is due a push notification.
//
// If the user has a target, a message that deserves a notification is marked in its entry.
// Each device's PushedRow says up to which entry it was notified. So the rows alone tell what
// is owed, also after a crash, and a device that acks in time causes no write. The job is
// stored in the batch of its entry or in a later one, so the message can be fetched by then.

// alert is an entry that is marked for notification. It may have left the mailbox.
type alert struct {
	seq    uint64
	at     uint64 // its arrival, in Unix milliseconds
	urgent bool
}

// devicePush is the state of a device that has a target.
type devicePush struct {
	last *storepb.PushedRow

	// Volatile. All times are Unix milliseconds.
	due          uint64 // when to look for entries that are owed a notification, or 0
	pollingUntil uint64 // the device counts as connected between two long polls
	call         incomingCall
	callPushedAt uint64
}

// incomingCall is a run of wake signals from one user.
type incomingCall struct {
	from        string
	first, last uint64
	pushed      bool
}

func millis(d time.Duration) uint64 { return uint64(d.Milliseconds()) }

// loadPush runs after the devices and the entries are loaded.
func (s *State) loadPush() {
	if !s.hasTargets() {
		s.alerts = nil
		return
	}
	s.rows.all(pushedRow) // one read for all devices
	for _, d := range s.devices {
		key := devicePrefix(d.number())
		if _, ok := s.row(targetRow, key); ok {
			d.push = &devicePush{last: decodeRow[storepb.PushedRow](s, pushedRow, key)}
			s.eachOwed(d, func(alert, *item) { d.push.due = 1 })
		}
	}
}

// pushDeadline is the first time at which a device may be due a notification, or 0.
func (s *State) pushDeadline() (at uint64) {
	if len(s.alerts) == 0 {
		return 0
	}
	for _, d := range s.devices {
		if d.push != nil && d.push.due != 0 && (at == 0 || d.push.due < at) {
			at = d.push.due
		}
	}
	return at
}

// silenced reports whether a conversation causes no notifications.
func (t *stepper) silenced(peer string) bool {
	return t.muted(peer, t.ctx.Now) || !group.IsGroup(peer) && t.ignores(peer)
}

// markEntry marks the new entry of a message if it deserves a notification. push is the
// sender's choice, and m is nil for a group event.
func (t *stepper) markEntry(e *storepb.Entry, m *storepb.Message, push uint32) {
	if !t.hasTargets() || m == nil || m.GetFrom() == t.id || t.ignores(m.GetFrom()) || t.silenced(m.GetPeer()) {
		return
	}
	choice := clientpb.Send_Push(push)
	if choice == clientpb.Send_NONE || choice == clientpb.Send_PUSH_UNSPECIFIED && isControl(m) {
		return
	}
	e.NotifyAt, e.NotifyUrgent = t.ctx.Now, choice == clientpb.Send_URGENT
}

func alertOf(e *storepb.Entry) alert {
	return alert{seq: e.GetSeq(), at: e.GetNotifyAt(), urgent: e.GetNotifyUrgent()}
}

// addAlert schedules the notifications of a marked entry. It runs before the entry ends the long polls.
func (t *stepper) addAlert(e *storepb.Entry, peer string) {
	if len(t.alerts) > 2*len(t.index) {
		t.alerts = slices.DeleteFunc(t.alerts, func(a alert) bool { return t.itemAt(a.seq) == nil })
	}
	a := alertOf(e)
	t.alerts = append(t.alerts, a)
	for _, d := range t.devices {
		if d.push == nil {
			continue
		}
		if t.isParked(d) {
			t.notePoll(d)
		}
		if d.inBurst(a, peer) {
			continue
		}
		at := max(t.ctx.Now, d.quietUntil(t.ctx.Now, a.urgent))
		if t.connected(d) {
			at = max(at, t.ctx.Now+t.settings.pushDelay())
		}
		if d.push.due == 0 || at < d.push.due {
			d.push.due = at
		}
	}
}

func (s *State) itemAt(seq uint64) *item {
	if i := s.after(seq - 1); i < len(s.index) && s.index[i].seq == seq {
		return &s.index[i]
	}
	return nil
}

func (s *State) alertsAfter(seq uint64) []alert {
	return s.alerts[sort.Search(len(s.alerts), func(i int) bool { return s.alerts[i].seq > seq }):]
}

func (s *State) isParked(d *device) bool {
	return slices.ContainsFunc(s.parked, func(p actor.Attachment) bool { return p.Device == d.number() })
}

// connected reports whether a device with a target seems to get its entries without a notification.
func (t *stepper) connected(d *device) bool {
	return d.online() || t.ctx.Now < d.push.pollingUntil || t.isParked(d)
}

func (t *stepper) notePoll(d *device) {
	if d.push != nil {
		d.push.pollingUntil = t.ctx.Now + t.settings.pushDelay()
	}
}

// recheckPush replaces a device's due time, after it has acked or its session has ended.
func (t *stepper) recheckPush(d *device, wait uint64) {
	if d.push == nil {
		return
	}
	d.push.due = 0
	if len(t.alertsAfter(max(d.acked(), d.push.last.GetSeq()))) > 0 {
		d.push.due = t.ctx.Now + wait
	}
}

// quietUntil is the time before which a message that arrives at the given time causes no
// notification, because the device has not fetched what the last one announced. It is 0 if there
// is no such wait. An urgent message waits only for an urgent one.
func (d *device) quietUntil(arrival uint64, urgent bool) uint64 {
	last := d.push.last
	end := last.GetAt() + millis(limits.PushBurst)
	if d.acked() >= last.GetSeq() || arrival < last.GetAt() || arrival >= end || urgent && !last.GetUrgent() {
		return 0
	}
	return end
}

// inBurst reports whether the last notification also stands for this entry. That ends when the
// device acks the announced entry, because it may have gone back to sleep without this one.
func (d *device) inBurst(a alert, peer string) bool {
	return peer == d.push.last.GetConversation() && d.quietUntil(a.at, a.urgent) != 0
}

// eachOwed visits the marked entries that the device has neither acked nor been notified of.
func (s *State) eachOwed(d *device, visit func(alert, *item)) {
	for _, a := range s.alertsAfter(max(d.acked(), d.push.last.GetSeq())) {
		if it := s.itemAt(a.seq); it != nil && d.gets(it) && !d.inBurst(a, it.peer) {
			visit(a, it)
		}
	}
}

// stale reports whether a marked entry has expired, or was read or silenced since it arrived.
func (t *stepper) stale(it *item) bool {
	return it.expires <= t.ctx.Now || it.order <= t.conv(it.peer).read || t.silenced(it.peer)
}

// waitsFor reports whether a marked entry up to seq still waits for the device.
func (t *stepper) waitsFor(d *device, seq uint64) bool {
	return slices.ContainsFunc(t.alertsAfter(d.acked()), func(a alert) bool {
		it := t.itemAt(a.seq)
		return a.seq <= seq && it != nil && !t.stale(it)
	})
}

// notifyDue ends a step.
func (t *stepper) notifyDue() {
	if len(t.alerts) == 0 {
		return
	}
	latest := t.ctx.Now + max(t.settings.pushDelay(), millis(limits.PushBurst)) // unless the clock was set back
	for _, d := range t.devices {
		if p := d.push; p != nil && p.due != 0 && (p.due <= t.ctx.Now || p.due > latest) {
			p.due = 0
			t.notify(d)
		}
	}
}

// notify gives a device one notification for all that it is owed.
func (t *stepper) notify(d *device) {
	next := &storepb.PushJob{}
	var upTo uint64
	t.eachOwed(d, func(a alert, it *item) {
		if upTo = a.seq; !t.stale(it) {
			next.Seq, next.Conversation = a.seq, it.peer
			next.Urgent, next.Expires = next.GetUrgent() || a.urgent, max(next.GetExpires(), it.expires)
		}
	})
	switch quiet := d.quietUntil(t.ctx.Now, next.GetUrgent()); {
	case upTo == 0:
	case quiet != 0:
		d.push.due = quiet
	case next.GetSeq() == 0: // or the next activation would find these entries again
		t.setPushed(d, &storepb.PushedRow{Seq: upTo})
	default:
		t.setPushed(d, &storepb.PushedRow{Seq: upTo, At: t.ctx.Now, Conversation: next.GetConversation(), Urgent: next.GetUrgent()})
		t.enqueuePush(d, next)
	}
}

func (t *stepper) setPushed(d *device, row *storepb.PushedRow) {
	d.push.last = row
	t.setRow(pushedRow, devicePrefix(d.number()), row)
}

func (t *stepper) enqueuePush(d *device, p *storepb.PushJob) {
	p.User, p.Device = t.id, d.number()
	body, err := p.MarshalVTStrict()
	invariant.Check(err == nil, "user: encode a push job: %v", err)
	t.effect(actor.Enqueue{Queue: job.Push, Job: &storepb.Job{Body: body, Destination: t.target(d).GetDestination(), Expires: p.GetExpires()}})
}

// notifyCall notifies each device once of a call. Signals have no ack, so a connected device is
// taken to have missed the call if the caller still repeats its signal after the push delay.
func (t *stepper) notifyCall(m *nodepb.Signal) {
	from, now := m.GetOrigin().GetUser(), t.ctx.Now
	if !m.GetWake() || !t.hasTargets() || from == t.id || t.silenced(from) {
		return
	}
	within := func(since uint64, d time.Duration) bool { return now >= since && now < since+millis(d) }
	for _, d := range t.devices {
		p := d.push
		if p == nil {
			continue
		}
		if p.call.from != from || !within(p.call.last, limits.CallGap) {
			p.call = incomingCall{from: from, first: now}
		}
		p.call.last = now
		if p.call.pushed || within(p.callPushedAt, limits.CallPause) || t.connected(d) && now < p.call.first+t.settings.pushDelay() {
			continue
		}
		p.call.pushed, p.callPushedAt = true, now
		t.enqueuePush(d, &storepb.PushJob{Conversation: from, Call: true, Urgent: true, Expires: now + millis(limits.CallLife)})
	}
}
