package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/hook"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// deviceFeature links, lists and unlinks devices.
func deviceFeature() userFeature {
	return userFeature{tables: []tableSpec{{kind: skippedRow, perDevice: true, inUse: hadTwoDevices}}, handlers: []handler{
		{body: (*nodepb.Ask_LinkDevice)(nil), public: true, run: (*stepper).linkDevice},
		{body: (*nodepb.Ask_CheckRefresh)(nil), public: true, run: (*stepper).checkRefresh},
		{body: (*nodepb.Ask_AddRefresh)(nil), run: (*stepper).addRefresh},
		{body: (*nodepb.Ask_GetDevices)(nil), run: (*stepper).listDevices},
		{body: (*nodepb.Ask_UnlinkDevice)(nil), run: (*stepper).unlinkDevice},
	}}
}

func (t *stepper) listDevices(ask *nodepb.Ask) {
	list := &nodepb.DeviceList{Time: t.lastTime, Full: t.full, Account: t.account.GetCreated(), Generation: t.account.GetGeneration()}
	for _, d := range t.devices {
		list.Devices = append(list.Devices, &storepb.DeviceRow{Device: d.number(), Name: d.row.GetName(), Linked: d.row.GetLinked(), Start: d.start})
	}
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Devices{Devices: list}})
}

func (t *stepper) unlinkDevice(ask *nodepb.Ask) {
	gone := t.device(ask.GetUnlinkDevice().GetDevice())
	switch {
	case gone == nil:
		t.fail(ask, fault.New(fault.NotFound, "", "device: there is no such device"))
		return
	case t.ctx.OutboxFull:
		t.fail(ask, outboxFull())
		return
	}
	t.applyHeldAcks()
	wasOnline := t.online()
	t.answerOnceEnded(ask, t.unlink(gone))
	t.noteOffline(wasOnline)
	t.schedule()
}

// unlinkOthers unlinks every device but keep, which may be 0. It returns the sessions that
// must close. It needs space in the outbox.
func (t *stepper) unlinkOthers(keep uint32) (sessions []actor.Attachment) {
	t.applyHeldAcks()
	wasOnline := t.online()
	for _, n := range t.others(keep) {
		sessions = append(sessions, t.unlink(t.device(n))...)
	}
	t.noteOffline(wasOnline)
	t.schedule()
	return sessions
}

// noteOffline tells watchers if unlinking has ended the user's last session.
func (t *stepper) noteOffline(wasOnline bool) {
	if wasOnline && !t.online() {
		t.effect(actor.PresenceChanged{LastSeen: max(t.lastSeen(), t.ctx.Now)})
	}
}

// devicesSeen notes that a session now stamps its sends with the devices of the epoch, and
// has no older send in flight.
func (t *stepper) devicesSeen(m *nodepb.DevicesSeen) {
	t.answers = slices.DeleteFunc(t.answers, func(l pendingAnswer) bool {
		if l.device != 0 && m.GetEpoch() >= l.epoch {
			delete(l.waiting, m.GetOrigin().GetSession())
		}
		return t.finish(l)
	})
}

// leave stops pending answers from waiting for a closed session.
func (t *stepper) leave(session uint64) {
	t.answers = slices.DeleteFunc(t.answers, func(l pendingAnswer) bool {
		delete(l.waiting, session)
		return t.finish(l)
	})
}

func (t *stepper) finish(l pendingAnswer) bool {
	if len(l.waiting) > 0 || len(l.told.groups) > 0 {
		return false
	}
	a := &nodepb.Answer{Request: l.request, Body: &nodepb.Answer_Done{Done: &nodepb.Done{}}}
	if l.device != 0 {
		a.Body = &nodepb.Answer_Linked{Linked: &nodepb.Linked{Device: l.device}}
	} else if l.keys != nil {
		a.Body = &nodepb.Answer_Keys{Keys: l.keys}
	}
	t.effect(actor.ToConn{Msg: a})
	return true
}

// answerOnceEnded answers a request that unlinks devices once their sessions have closed,
// so that none of their sends is accepted after the answer. A session on an unreachable
// node closes when that node returns or is given up. The request may time out before then,
// with an unknown outcome.
func (t *stepper) answerOnceEnded(ask *nodepb.Ask, sessions []actor.Attachment) {
	l := pendingAnswer{request: ask.GetRequest(), waiting: map[uint64]struct{}{}}
	for _, a := range sessions {
		l.waiting[a.Session] = struct{}{}
	}
	t.await(l)
}

// await sends an answer now, or keeps it until its sessions and the user's groups have responded.
func (t *stepper) await(l pendingAnswer) {
	l.told = t.tellGroups(l.request)
	if !t.finish(l) {
		t.answers = append(t.answers, l)
	}
}

// ended notes the close of a connection, which may belong to an unlinked device.
func (t *stepper) ended(conn uint64) {
	if i := slices.IndexFunc(t.ending, func(a actor.Attachment) bool { return a.Conn == conn }); i >= 0 {
		session := t.ending[i].Session
		t.ending = slices.Delete(t.ending, i, i+1)
		t.leave(session)
	}
}

// hasUnreachableSession reports whether a session of the user is on a node that has
// stopped answering.
func (t *stepper) hasUnreachableSession() bool {
	return t.ctx.Unreachable != nil && slices.ContainsFunc(t.devices, func(d *device) bool {
		return d.att.Conn != 0 && t.ctx.Unreachable(d.att.Conn) || d.next.Conn != 0 && t.ctx.Unreachable(d.next.Conn)
	})
}

// tellDevices sends each session the user's other devices, and whether the quota for
// copies is used up. It returns those sessions.
func (t *stepper) tellDevices() (told map[uint64]struct{}) {
	told = map[uint64]struct{}{}
	for _, d := range t.devices {
		for _, a := range [...]actor.Attachment{d.att, d.next} {
			if a.Conn != 0 {
				t.reply(a.Conn, &nodepb.Devices{Session: a.Session, Epoch: t.lastSeq, Others: t.others(d.number()), Full: t.full})
				told[a.Session] = struct{}{}
			}
		}
	}
	return told
}

func (t *stepper) deviceEvent(e *storepb.DeviceEvent) *storepb.Entry {
	return &storepb.Entry{Expires: t.ttl(0), Body: &storepb.Entry_DeviceEvent{DeviceEvent: e}}
}

// unlink removes a device and the entries that waited only for it. It returns the sessions
// that must close.
func (t *stepper) unlink(d *device) (sessions []actor.Attachment) {
	t.loadFor(t.index)
	t.devices = slices.DeleteFunc(t.devices, func(x *device) bool { return x == d })
	sessions = t.end(d)
	peers := t.keepAcks()
	gone, lost := t.sweep(0, t.lastSeq)
	for _, peer := range lost {
		t.conv(peer).advance()
		if !slices.Contains(peers, peer) {
			peers = append(peers, peer)
		}
	}
	if len(gone)+len(peers) > 0 {
		t.progress(gone, nil, peers...)
	}
	t.receipts(lost)
	if len(t.devices) > 0 {
		t.append(t.deviceEvent(&storepb.DeviceEvent{Unlinked: []uint32{d.number()}}), 0, nil)
		t.tellDevices()
	}
	return sessions
}

// end closes the sessions of an unlinked device, and deletes its rows.
func (t *stepper) end(d *device) (sessions []actor.Attachment) {
	for _, a := range [...]actor.Attachment{d.att, d.next} {
		if a.Conn != 0 {
			t.reply(a.Conn, &nodepb.Kick{Session: a.Session, Code: closeUnlinked, Reason: "this device was unlinked"})
			sessions = append(sessions, a)
		}
	}
	t.ending = append(t.ending, sessions...)
	t.wake(func(p actor.Attachment) bool { return p.Device == d.number() })
	for _, kind := range []mailbox.Kind{mailbox.Device, mailbox.Cursor, mailbox.Seen} {
		t.put(kind, mailbox.U32(d.number()), nil)
	}
	t.deleteDeviceRows(d.number())
	t.noteDevicesChanged()
	t.raiseDevice(hook.DeviceUnlinked, d.row)
	return sessions
}

// keepAcks records the messages that only unlinked devices have acked. It returns the
// peers with such messages above the watermark; the watermark covers the rest.
func (t *stepper) keepAcks() (peers []string) {
	for _, it := range t.index {
		if it.kind != itemInbound || !it.acked || t.ackedByAny(it) {
			continue
		}
		if c := t.conv(it.peer); it.order > c.delivered {
			c.remember(it.order)
			peers = addPeer(peers, it)
		}
	}
	return peers
}
