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

// links answers the requests that link, list and unlink devices.
type links struct{ u *State }

func linksOf(u *State) links { return links{u} }

func deviceFeature() userFeature {
	return spec[links]{of: linksOf, handlers: []handler[links]{
		{body: (*nodepb.Ask_LinkDevice)(nil), from: anyone, run: links.link},
		{body: (*nodepb.Ask_CheckRefresh)(nil), from: anyone, run: links.checkRefresh},
		{body: (*nodepb.Ask_AddRefresh)(nil), run: links.addRefresh},
		{body: (*nodepb.Ask_GetDevices)(nil), from: ownDeviceOrServer, run: links.list},
		{body: (*nodepb.Ask_UnlinkDevice)(nil), run: links.unlink},
	}}
}

func (f links) list(ask *nodepb.Ask) {
	list := &nodepb.DeviceList{Time: f.u.index.lastTime, Full: f.u.quota.full, Account: f.u.account.GetCreated(), Generation: f.u.account.GetGeneration()}
	for _, d := range f.u.devices.list {
		list.Devices = append(list.Devices, &storepb.DeviceRow{Device: d.number(), Name: d.row.GetName(), Linked: d.row.GetLinked(), Start: d.start})
	}
	f.u.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Devices{Devices: list}})
}

func (f links) unlink(ask *nodepb.Ask) {
	gone := f.u.devices.get(ask.GetUnlinkDevice().GetDevice())
	switch {
	case gone == nil:
		f.u.fail(ask, fault.New(fault.NotFound, "", "device: there is no such device"))
		return
	case f.u.ctx.OutboxFull:
		f.u.fail(ask, outboxFull())
		return
	}
	f.u.acks.applyHeld()
	wasOnline := f.u.devices.online()
	f.u.answers.onceEnded(ask, f.u.devices.unlink(gone))
	presenceOf(f.u).noteOffline(wasOnline)
	f.u.schedule()
}

// unlinkOthers unlinks every device but keep, which may be 0. It returns the sessions that
// must close. It needs space in the outbox.
func (ds *devices) unlinkOthers(keep uint32) (sessions []actor.Attachment) {
	ds.u.acks.applyHeld()
	wasOnline := ds.online()
	for _, n := range ds.others(keep) {
		sessions = append(sessions, ds.unlink(ds.get(n))...)
	}
	presenceOf(ds.u).noteOffline(wasOnline)
	ds.u.schedule()
	return sessions
}

// noteOffline tells watchers if unlinking has ended the user's last session.
func (pr presence) noteOffline(wasOnline bool) {
	if wasOnline && !pr.u.devices.online() {
		pr.u.effect(actor.PresenceChanged{LastSeen: max(pr.u.devices.lastSeen(), pr.u.ctx.Now)})
	}
}

// devicesSeen notes that a session now stamps its sends with the devices of the epoch, and
// has no older send in flight.
func (as *answers) devicesSeen(m *nodepb.DevicesSeen) {
	as.pending = slices.DeleteFunc(as.pending, func(l pendingAnswer) bool {
		if l.device != 0 && m.GetEpoch() >= l.epoch {
			delete(l.waiting, m.GetOrigin().GetSession())
		}
		return as.finish(l)
	})
}

// leave stops pending answers from waiting for a closed session.
func (as *answers) leave(session uint64) {
	as.pending = slices.DeleteFunc(as.pending, func(l pendingAnswer) bool {
		delete(l.waiting, session)
		return as.finish(l)
	})
}

func (as *answers) finish(l pendingAnswer) bool {
	if len(l.waiting) > 0 || len(l.told.groups) > 0 {
		return false
	}
	a := &nodepb.Answer{Request: l.request, Body: &nodepb.Answer_Done{Done: &nodepb.Done{}}}
	if l.device != 0 {
		a.Body = &nodepb.Answer_Linked{Linked: &nodepb.Linked{Device: l.device}}
	} else if l.keys != nil {
		a.Body = &nodepb.Answer_Keys{Keys: l.keys}
	}
	as.u.effect(actor.ToConn{Msg: a})
	return true
}

// onceEnded answers a request that unlinks devices once their sessions have closed,
// so that none of their sends is accepted after the answer. A session on an unreachable
// node closes when that node returns or is given up. The request may time out before then,
// with an unknown outcome.
func (as *answers) onceEnded(ask *nodepb.Ask, sessions []actor.Attachment) {
	l := pendingAnswer{request: ask.GetRequest(), waiting: map[uint64]struct{}{}}
	for _, a := range sessions {
		l.waiting[a.Session] = struct{}{}
	}
	as.await(l)
}

// await sends an answer now, or keeps it until its sessions and the user's groups have responded.
func (as *answers) await(l pendingAnswer) {
	l.told = as.tellGroups(l.request)
	if !as.finish(l) {
		as.pending = append(as.pending, l)
	}
}

// ended notes the close of a connection, which may belong to an unlinked device.
func (ss *sessions) ended(conn uint64) {
	if i := slices.IndexFunc(ss.ending, func(a actor.Attachment) bool { return a.Conn == conn }); i >= 0 {
		session := ss.ending[i].Session
		ss.ending = slices.Delete(ss.ending, i, i+1)
		ss.u.answers.leave(session)
	}
}

// anyUnreachable reports whether a session of the user is on a node that has
// stopped answering.
func (ss *sessions) anyUnreachable() bool {
	return ss.u.ctx.Unreachable != nil && slices.ContainsFunc(ss.u.devices.list, func(d *device) bool {
		return d.att.Conn != 0 && ss.u.ctx.Unreachable(d.att.Conn) || d.next.Conn != 0 && ss.u.ctx.Unreachable(d.next.Conn)
	})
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

func (ds *devices) event(e *storepb.DeviceEvent) *storepb.Entry {
	return &storepb.Entry{Expires: ds.u.ttl(0), Body: &storepb.Entry_DeviceEvent{DeviceEvent: e}}
}

// unlink removes a device and the entries that waited only for it. It returns the sessions
// that must close.
func (ds *devices) unlink(d *device) (sessions []actor.Attachment) {
	ds.u.convs.loadFor(ds.u.index.items)
	ds.list = slices.DeleteFunc(ds.list, func(x *device) bool { return x == d })
	sessions = ds.end(d)
	peers := ds.u.acks.keepAcks()
	gone, lost := ds.u.index.sweep(0, ds.u.index.lastSeq)
	for _, peer := range lost {
		ds.u.convs.get(peer).advance()
		if !slices.Contains(peers, peer) {
			peers = append(peers, peer)
		}
	}
	if len(gone)+len(peers) > 0 {
		ds.u.index.progress(gone, nil, peers...)
	}
	ds.u.convs.receipts(lost)
	if len(ds.list) > 0 {
		ds.u.index.append(ds.event(&storepb.DeviceEvent{Unlinked: []uint32{d.number()}}), 0, nil)
		ds.u.sessions.tellDevices()
	}
	return sessions
}

// end closes the sessions of an unlinked device, and deletes its rows.
func (ds *devices) end(d *device) (sessions []actor.Attachment) {
	for _, a := range [...]actor.Attachment{d.att, d.next} {
		if a.Conn != 0 {
			ds.u.reply(a.Conn, &nodepb.Kick{Session: a.Session, Code: closeUnlinked, Reason: "this device was unlinked"})
			sessions = append(sessions, a)
		}
	}
	ds.u.sessions.ending = append(ds.u.sessions.ending, sessions...)
	ds.u.polls.wake(func(p actor.Attachment) bool { return p.Device == d.number() })
	for _, kind := range []mailbox.Kind{mailbox.Device, mailbox.Cursor, mailbox.Seen} {
		ds.u.put(kind, mailbox.U32(d.number()), nil)
	}
	ds.u.deleteDeviceRows(d.number())
	ds.u.answers.noteDevicesChanged()
	ds.u.raiseDevice(hook.DeviceUnlinked, d.row)
	return sessions
}

// keepAcks records the messages that only unlinked devices have acked. It returns the
// peers with such messages above the watermark; the watermark covers the rest.
func (ak *acks) keepAcks() (peers []string) {
	for _, it := range ak.u.index.items {
		if it.kind != itemInbound || !it.acked || ak.u.devices.ackedByAny(it) {
			continue
		}
		if c := ak.u.convs.get(it.peer); it.order > c.delivered {
			c.remember(it.order)
			peers = addPeer(peers, it)
		}
	}
	return peers
}
