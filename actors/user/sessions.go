package user

import (
	"cmp"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Close codes that an actor gives a session.
const (
	closeUnavailable = 1013

	closeUnauthenticated = 4101 // the client asks for a token, and the refusal says what has happened
	closeReplaced        = 4102
	closeUnlinked        = 4103 // the client erases its chats
)

// sessions begins and ends the sessions of devices, and so owns device.att and device.next.
type sessions struct {
	u      *State
	ending []actor.Attachment // see kick
}

// attach gives a connection the device's next session, which begins with its first pull
// (see the package comment). A resumed session keeps its number, by which recipients know
// its sends, and yields to any session that began later.
func (ss *sessions) attach(m *nodepb.Attach) {
	o := m.GetOrigin()
	refuse := func(f *nodepb.Fault) { ss.u.reply(o.GetConn(), &nodepb.Attached{Tag: m.GetTag(), Error: f}) }
	d := ss.u.devices.get(o.GetDevice())
	if !ss.u.exists() || !d.fitsToken(m.GetLinked()) {
		refuse(ss.u.unlinked())
		return
	}
	if ss.u.account.GetBanned() {
		refuse(fault.Banned(ss.u.account.GetBannedUntil()))
		return
	}
	if !ss.u.index.reaches(m.GetAcked()) {
		refuse(fault.New(fault.InvalidArgument, "", "hello.acked: it is beyond the last entry of the mailbox"))
		return
	}
	if !ss.u.index.reaches(m.GetAfter()) {
		refuse(fault.New(fault.InvalidArgument, "", "Last-Event-ID: it is beyond the last entry of the mailbox"))
		return
	}
	resumed := m.GetResumes()
	if d.attached() && resumed != 0 && d.att.Session > resumed {
		ss.u.reply(o.GetConn(), &nodepb.Kick{Session: resumed, Code: closeReplaced, Reason: "this device connected elsewhere"})
		return
	}
	wasOnline := presenceOf(ss.u).shownOnline()
	ss.u.endRedirect(d.number())
	ss.u.acks.ackOrHold(d, m.GetAcked())
	skipsOf(ss.u).confirm(d, max(d.acked(), m.GetAfter()))
	a := actor.Attachment{Conn: o.GetConn(), Session: cmp.Or(resumed, ss.u.ctx.Session), Pushed: d.acked(), Device: d.number()}
	if resumed != 0 { // a resumed session has begun already
		ss.begin(d, a)
	} else {
		ss.expect(d, a)
	}
	ss.u.devices.refreshSeen(d)
	ss.u.reply(o.GetConn(), &nodepb.Attached{
		Tag: m.GetTag(), Account: ss.u.account.GetCreated(), Session: a.Session, Cursor: d.acked(), LastSeq: ss.u.index.lastSeq,
		Others: ss.u.devices.others(d.number()), Epoch: ss.u.index.lastSeq, Full: ss.u.quota.full,
		Time:       max(actor.Plausible(ss.u.ctx.Now, ss.u.index.lastTime), ss.u.ctx.Now<<16),
		Generation: ss.u.account.GetGeneration(), Secret: rewriteSecret(d), Outdated: keysOf(ss.u).Outdated(d.number()),
	})
	if !wasOnline {
		rollCallOf(ss.u).noteOnline(a.Session, resumed != 0)
	}
	ss.u.schedule()
}

// expect records a session that has yet to pull. It closes an earlier one that has not
// pulled either. That client may reconnect, since the actor cannot tell which connection
// the device uses.
func (ss *sessions) expect(d *device, a actor.Attachment) {
	if d.next.Conn != 0 {
		ss.u.answers.leave(d.next.Session)
		ss.kick(d.next, closeUnavailable, "this device connected again; reconnect")
	}
	a.Next = true
	d.next = a
}

// begin makes a the device's session, and closes the previous one.
func (ss *sessions) begin(d *device, a actor.Attachment) {
	if d.attached() && d.att.Session != a.Session { // a resumed session still has to confirm the devices
		ss.u.answers.leave(d.att.Session)
	}
	if d.attached() && d.att.Conn != a.Conn {
		ss.kick(d.att, closeReplaced, "this device connected elsewhere")
	}
	if d.next.Session == a.Session {
		d.next = actor.Attachment{}
	}
	a.Next = false
	d.att = a
}

// detach ends a session, if it is still the device's.
func (ss *sessions) detach(m *nodepb.Detach) {
	ss.u.out.Lazy = true
	ss.lastAck(m)
	if m.GetAgain() {
		return
	}
	ss.ended(m.GetOrigin().GetConn())
	d := ss.u.devices.get(m.GetOrigin().GetDevice())
	if d == nil {
		return
	}
	switch m.GetOrigin().GetConn() {
	case d.att.Conn:
		ss.u.answers.leave(d.att.Session)
		d.att = actor.Attachment{}
	case d.next.Conn:
		ss.u.answers.leave(d.next.Session)
		d.next = actor.Attachment{}
	default:
		// A new leader may not have learned of the session before it was redirected.
		if !m.GetMoving() || d.online() {
			return
		}
	}

	ss.u.devices.markSeen(d)
	if !d.online() && m.GetMoving() {
		ss.u.beginRedirect(d.number())
	} else if !d.online() {
		ss.u.push.recheck(d, 0)
	}
	if !ss.u.devices.online() {
		ss.u.goOffline(ss.u.devices.lastSeen())
	}
	ss.u.schedule()
}

// lastAck applies the cursor of a closed session, from whichever term. An ack that is only
// held in memory gets no answer, because it ends with the term.
func (ss *sessions) lastAck(m *nodepb.Detach) {
	if m.GetAcked() == 0 {
		return
	}
	o, seq := m.GetOrigin(), min(m.GetAcked(), ss.u.index.lastSeq)
	d := ss.u.devices.get(o.GetDevice())
	if d != nil && seq > d.cursor {
		ss.u.acks.ackOrHold(d, seq)
	}
	if d == nil || seq <= d.cursor {
		ss.u.reply(o.GetConn(), &nodepb.Detached{User: ss.u.id, Device: o.GetDevice(), Acked: m.GetAcked()})
	}
}

// pull answers with the next page. After the last page the session is live.
func (ss *sessions) pull(m *nodepb.Pull) {
	d := ss.u.devices.get(m.GetOrigin().GetDevice())
	first := d != nil && d.next.Conn != 0 && d.next.Session == m.GetOrigin().GetSession()
	if first {
		ss.begin(d, d.next)
	}
	if d == nil || d.att.Session != m.GetOrigin().GetSession() {
		return
	}
	// A REST ack can be ahead of this session. Those entries are not sent again.
	from := max(m.GetAfter(), d.acked())
	upTo, end := removalsOf(ss.u).page(d, from, int(m.GetMaxEntries()), int(m.GetMaxBytes()))
	if upTo == from {
		upTo = m.GetAfter()
	}
	d.att.Live, d.att.Pushed = end, upTo
	// The gateway reports the count in drained, which follows the device's last entry.
	skipped := skipsOf(ss.u).tell(d, first, func() uint64 { return ss.u.index.lastFor(d) })
	if upTo == m.GetAfter() {
		empty := &nodepb.Page{Session: d.att.Session, After: m.GetAfter(), End: end, Skipped: skipped.GetTotal(), SkippedConfirmed: skipped.GetConfirmed()}
		if first && ss.u.allDurable() {
			// A majority has confirmed this leader for the Attach. So it has all that was stored before the
			// hello, which is what drained promises, and need not ask again.
			ss.u.effect(actor.Ephemeral{Conn: d.att.Conn, Msg: empty})
		} else {
			ss.u.reply(d.att.Conn, empty)
		}
		return
	}
	ss.u.effect(actor.ReadRows{Conn: d.att.Conn, Query: pageQuery{
		Session: d.att.Session, Device: d.number(), After: m.GetAfter(), Acked: from, Head: ss.u.index.head, UpTo: upTo, End: end,
		Hidden: d.hidden(), Skipped: skipped, Shared: len(ss.u.devices.list) > 1,
	}})
}

// anyUnreachable reports whether a session of the user is on a node that has
// stopped answering.
func (ss *sessions) anyUnreachable() bool {
	return ss.u.ctx.Unreachable != nil && slices.ContainsFunc(ss.u.devices.list, func(d *device) bool {
		return d.att.Conn != 0 && ss.u.ctx.Unreachable(d.att.Conn) || d.next.Conn != 0 && ss.u.ctx.Unreachable(d.next.Conn)
	})
}

// askToReconnect has the gateways close a device's sessions, which stay attached until then. It returns those sessions.
func (ss *sessions) askToReconnect(d *device) (asked map[uint64]struct{}) {
	asked = map[uint64]struct{}{}
	for _, a := range [...]actor.Attachment{d.att, d.next} {
		if a.Conn != 0 {
			ss.u.reply(a.Conn, &nodepb.Kick{Session: a.Session, Code: closeUnavailable, Reason: "this device's keys have changed; reconnect"})
			asked[a.Session] = struct{}{}
		}
	}
	return asked
}

// tellDevices sends each session the user's other devices, and whether the quota for
// copies is used up. It returns those sessions.
func (ss *sessions) tellDevices() (told map[uint64]struct{}) {
	told = map[uint64]struct{}{}
	for _, d := range ss.u.devices.list {
		for _, a := range [...]actor.Attachment{d.att, d.next} {
			if a.Conn != 0 {
				ss.u.reply(a.Conn, &nodepb.Devices{Session: a.Session, Epoch: ss.u.index.lastSeq, Others: ss.u.devices.others(d.number()), Full: ss.u.quota.full})
				told[a.Session] = struct{}{}
			}
		}
	}
	return told
}
