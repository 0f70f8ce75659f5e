package user

import (
	"slices"
	"sort"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/invariant"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// notifier decides when a device is due a push notification.
//
// If the user has a target, a message that deserves a notification is marked in its entry.
// Each device's PushedRow says up to which entry it was notified. So the rows alone tell what
// is owed, also after a crash, and a device that acks in time causes no write. The job is
// stored in the batch of its entry or in a later one, so the message can be fetched by then.
type notifier struct {
	u      *State
	alerts []alert // sorted by seq
	held   bool    // a pushesHeld will come
}

// alert is an entry that is marked for notification. It may have left the mailbox.
type alert struct {
	seq     uint64
	at      uint64 // its arrival, in Unix milliseconds
	urgent  bool
	mention bool // it is notified through a mute
}

// devicePush is the state of a device that has a target.
type devicePush struct {
	last *storepb.PushedRow

	// Volatile. All times are Unix milliseconds.
	due          uint64 // when to look for entries that are owed a notification, or 0
	pollingUntil uint64 // the device counts as connected between two long polls
	call         incomingCall
	callPushedAt uint64
	badgeAt      uint64 // when the last job for the badge was queued
	badgeDue     uint64 // the end of a burst whose later messages the badge lacks, or 0
	badgeWaits   bool   // that job has not read the count yet
}

// incomingCall is a run of wake signals from one user.
type incomingCall struct {
	from        string
	first, last uint64
	pushed      bool
}

func millis(d time.Duration) uint64 { return uint64(d.Milliseconds()) }

// owedAtLoad is the due time of a device whose entries come from an earlier term.
const owedAtLoad = 1

// load runs after the devices and the entries are loaded.
func (n *notifier) load() {
	if !n.hasTargets() {
		return
	}
	for _, d := range n.u.devices.list {
		key := table.DeviceKey(d.number())
		if pushTargetsOf(n.u).targets.Has(key) {
			d.push = &devicePush{last: pushTargetsOf(n.u).pushed.GetOrEmpty(key)}
			n.eachOwed(d, func(alert, *item) { d.push.due = owedAtLoad })
		}
	}
}

// deadline is the first time at which a device may be due a notification, or 0.
func (n *notifier) deadline() (at uint64) {
	if len(n.alerts) == 0 {
		return 0
	}
	for _, d := range n.u.devices.list {
		if d.push != nil {
			at = earliest(at, earliest(d.push.due, d.push.badgeDue))
		}
	}
	return at
}

// silenced reports whether a conversation causes no notifications.
func (n *notifier) silenced(peer string) bool {
	return convListOf(n.u).muted(peer, n.u.ctx.Now) || !group.IsGroup(peer) && n.u.ignores(peer)
}

// markEntry marks the new entry of a message if it deserves a notification. push is the
// sender's choice, and m is nil for a group event.
func (n *notifier) markEntry(e *storepb.Entry, m *storepb.Message, push uint32) {
	if !n.hasTargets() || m == nil || m.GetFrom() == n.u.id || n.u.ignores(m.GetFrom()) {
		return
	}
	mention := group.IsGroup(m.GetPeer()) && group.Mentions(m, n.u.id)
	if !mention && n.silenced(m.GetPeer()) {
		return
	}
	choice := clientpb.Send_Push(push)
	if choice == clientpb.Send_NONE || choice == clientpb.Send_PUSH_UNSPECIFIED && isControl(m) {
		return
	}
	e.NotifyAt, e.NotifyUrgent, e.NotifyMention = n.u.ctx.Now, choice == clientpb.Send_URGENT, mention
}

func alertOf(e *storepb.Entry) alert {
	return alert{seq: e.GetSeq(), at: e.GetNotifyAt(), urgent: e.GetNotifyUrgent(), mention: e.GetNotifyMention()}
}

// addAlert schedules the notifications of a marked entry. It runs before the entry ends the long polls.
func (n *notifier) addAlert(e *storepb.Entry, peer string) {
	if len(n.alerts) > 2*len(n.u.index.items) {
		n.alerts = slices.DeleteFunc(n.alerts, func(a alert) bool { return n.u.index.itemAt(a.seq) == nil })
	}
	a := alertOf(e)
	n.alerts = append(n.alerts, a)
	for _, d := range n.u.devices.list {
		if d.push == nil {
			continue
		}
		if n.u.polls.isParked(d) {
			n.notePoll(d)
		}
		if d.inBurst(a, peer) {
			n.badgeAfterBurst(d, a)
			continue
		}
		at := max(n.u.ctx.Now, d.quietUntil(n.u.ctx.Now, a.urgent))
		if n.connected(d) {
			at = max(at, n.u.ctx.Now+n.u.settings.pushDelay())
		}
		if d.push.due == 0 || at < d.push.due {
			d.push.due = at
		}
	}
}

func (n *notifier) alertsAfter(seq uint64) []alert {
	return n.alerts[sort.Search(len(n.alerts), func(i int) bool { return n.alerts[i].seq > seq }):]
}

// connected reports whether a device with a target seems to get its entries without a notification.
// During a roll call any device may.
func (n *notifier) connected(d *device) bool {
	mayBeConnected := d.online() || n.u.isRedirected(d.number()) || n.u.ctx.RollCall != 0
	return mayBeConnected || n.u.ctx.Now < d.push.pollingUntil || n.u.polls.isParked(d)
}

func (n *notifier) notePoll(d *device) {
	if d.push != nil {
		d.push.pollingUntil = n.u.ctx.Now + n.u.settings.pushDelay()
	}
}

// recheck replaces a device's due time, after it has acked or its session has ended.
func (n *notifier) recheck(d *device, wait uint64) {
	if d.push == nil {
		return
	}
	d.push.due = 0
	if len(n.alertsAfter(max(d.acked(), d.push.last.GetSeq()))) > 0 {
		d.push.due = n.u.ctx.Now + wait
	}
}

// notifyDisconnected notifies the devices that have turned out to be offline, without the push delay.
func (n *notifier) notifyDisconnected() {
	for _, d := range n.u.devices.list {
		if d.push == nil || n.connected(d) {
			continue
		}
		n.recheck(d, 0)
		if n.owesCall(d) {
			n.pushCall(d)
		}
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
func (n *notifier) eachOwed(d *device, visit func(alert, *item)) {
	for _, a := range n.alertsAfter(max(d.acked(), d.push.last.GetSeq())) {
		if it := n.u.index.itemAt(a.seq); it != nil && d.gets(it) && !d.inBurst(a, it.peer) {
			visit(a, it)
		}
	}
}

// owesAfter reports whether eachOwed may visit an entry after seq.
func (n *notifier) owesAfter(d *device, seq uint64) bool {
	return slices.ContainsFunc(n.alertsAfter(max(seq, d.acked(), d.push.last.GetSeq())), func(a alert) bool {
		it := n.u.index.itemAt(a.seq)
		return it != nil && !d.inBurst(a, it.peer)
	})
}

// stale reports whether a marked entry has expired, or was read, deleted or silenced since it arrived.
func (n *notifier) stale(it *item) bool {
	if it.expires <= n.u.ctx.Now {
		return true
	}
	c := n.u.convs.get(it.peer)
	return it.order <= c.read || ranges.Contains(c.dismissed, it.order) || n.silenced(it.peer) && !n.isMention(it.seq)
}

func (n *notifier) isMention(seq uint64) bool {
	from := n.alertsAfter(seq - 1)
	return len(from) > 0 && from[0].seq == seq && from[0].mention
}

// waitsFor reports whether a marked entry up to seq still waits for the device.
func (n *notifier) waitsFor(d *device, seq uint64) bool {
	for _, a := range slices.Backward(n.alertsAfter(d.acked())) {
		if it := n.u.index.itemAt(a.seq); a.seq <= seq && it != nil && !n.stale(it) {
			return true
		}
	}
	if s := &n.u.summary; s.unread.GetUpTo() > d.acked() && n.u.rows.Readable() {
		s.read()
		return n.waitsFor(d, seq)
	}
	return false
}

// notifyDue ends a step.
func (n *notifier) notifyDue() {
	if len(n.alerts) == 0 {
		return
	}
	latest := n.u.ctx.Now + max(n.u.settings.pushDelay(), millis(limits.PushBurst)) // unless the clock was set back
	for _, d := range n.u.devices.list {
		if p := d.push; p != nil && p.due == owedAtLoad && n.connected(d) {
			p.due = n.u.ctx.Now + n.u.settings.pushDelay() // it could not ack while the shard had no leader
		}
		if p := d.push; p != nil && p.due != 0 && (p.due <= n.u.ctx.Now || p.due > latest) {
			p.due = 0
			n.notify(d)
		}
		if p := d.push; p != nil && p.badgeDue != 0 && (p.badgeDue <= n.u.ctx.Now || p.badgeDue > latest) {
			n.endBurst(d)
		}
	}
}

// notify gives a device one notification for all that it is owed.
func (n *notifier) notify(d *device) {
	next := &storepb.PushJob{}
	var upTo uint64
	n.eachOwed(d, func(a alert, it *item) {
		if upTo = a.seq; !n.stale(it) {
			next.Mention = a.mention || next.GetMention() && next.GetConversation() == it.peer
			next.Seq, next.Conversation = a.seq, it.peer
			next.Urgent, next.Expires = next.GetUrgent() || a.urgent, max(next.GetExpires(), it.expires)
		}
	})
	switch quiet := d.quietUntil(n.u.ctx.Now, next.GetUrgent()); {
	case upTo == 0:
	case quiet != 0:
		d.push.due = quiet
	case next.GetSeq() == 0: // or the next activation would find these entries again
		pushTargetsOf(n.u).setPushed(d, &storepb.PushedRow{Seq: upTo})
	default:
		pushTargetsOf(n.u).setPushed(d, &storepb.PushedRow{Seq: upTo, At: n.u.ctx.Now, Conversation: next.GetConversation(), Urgent: next.GetUrgent()})
		n.enqueue(d, next)
		d.push.badgeDue = 0
	}
}

func (n *notifier) enqueue(d *device, p *storepb.PushJob) { n.u.effect(n.jobFor(d, p)) }

func (n *notifier) jobFor(d *device, p *storepb.PushJob) actor.Enqueue {
	p.User, p.Device = n.u.id, d.number()
	body, err := p.MarshalVTStrict()
	invariant.Check(err == nil, "user: encode a push job: %v", err)
	return actor.Enqueue{Queue: job.Push, Job: &storepb.Job{Body: body, Destination: pushTargetsOf(n.u).target(d).GetDestination(), Expires: p.GetExpires()}}
}

// notifyCall notifies each device once of a call. Signals have no ack, so a connected device is
// taken to have missed the call if the caller still repeats its signal after the push delay.
func (n *notifier) notifyCall(m *nodepb.Signal) {
	from, now := m.GetOrigin().GetUser(), n.u.ctx.Now
	if !m.GetWake() || !n.hasTargets() || from == n.u.id || n.silenced(from) {
		return
	}
	for _, d := range n.u.devices.list {
		p := d.push
		if p == nil {
			continue
		}
		if p.call.from != from || !n.within(p.call.last, limits.CallGap) {
			p.call = incomingCall{from: from, first: now}
		}
		p.call.last = now
		if n.owesCall(d) && (!n.connected(d) || now >= p.call.first+n.u.settings.pushDelay()) {
			n.pushCall(d)
		}
	}
}

// owesCall reports whether a call is ringing of which the device may still be notified.
func (n *notifier) owesCall(d *device) bool {
	p := d.push
	return n.within(p.call.last, limits.CallGap) && !p.call.pushed && !n.within(p.callPushedAt, limits.CallPause)
}

func (n *notifier) pushCall(d *device) {
	p, now := d.push, n.u.ctx.Now
	p.call.pushed, p.callPushedAt = true, now
	n.enqueue(d, &storepb.PushJob{Conversation: p.call.from, Call: true, Urgent: true, Expires: now + millis(limits.CallLife)})
}

func (n *notifier) within(since uint64, d time.Duration) bool {
	return n.u.ctx.Now >= since && n.u.ctx.Now < since+millis(d)
}

// hasTargets reports whether any device has a push target.
func (n *notifier) hasTargets() bool {
	return n.u.account.GetHasPush() && pushTargetsOf(n.u).targets.Count() > 0
}

// superseded reports whether a later job will wake the device. Without this, the jobs of a
// device would pile up while its push service is down.
func (n *notifier) superseded(d *device, job *storepb.PushJob) bool {
	last := d.push.last
	if last.GetSeq() <= job.GetSeq() || last.GetAt() == 0 {
		return false
	}
	it := n.u.index.itemAt(last.GetSeq())
	return it != nil && !n.stale(it)
}
