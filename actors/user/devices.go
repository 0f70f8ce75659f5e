package user

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/hook"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// devices are the user's linked devices.
type devices struct {
	u    *State
	list []*device

	// inline holds the first device, to save a cache miss in each step.
	inline struct {
		devices     [1]*device
		device      device
		attachments [1]actor.Attachment // for State.Attachments
		suffix      [4]byte
	}
}

// device is one linked device of this user.
type device struct {
	row         *storepb.DeviceRow
	start       uint64 // copied from row, like num, since every step reads them
	num         uint32
	hides       bool // row.Hidden is not empty
	cursor      uint64
	seen        uint64 // Unix milliseconds
	spared      uint64 // a later time from which its absence counts, or 0
	used        uint64 // volatile: like seen, but exact
	heldAck     uint64 // volatile: acked while the outbox was full, not applied yet
	recertified uint64 // volatile: the seq of the last event about its certificate, or 0
	att         actor.Attachment
	next        actor.Attachment // a session that is attached but has not pulled yet
	polled      *polled          // volatile; nil unless the device polls
	push        *devicePush      // nil unless the device has a push target
}

// add adds a device whose number is above all others.
func (ds *devices) add(row *storepb.DeviceRow, seen uint64) *device {
	d := &ds.inline.device
	if d.row == nil {
		ds.list = ds.inline.devices[:0]
	} else {
		d = &device{}
	}
	*d = device{row: row, start: row.GetStart(), num: row.GetDevice(), hides: len(row.GetHidden()) > 0, cursor: row.GetStart(), seen: seen}
	ds.list = append(ds.list, d)
	return d
}

func (d *device) number() uint32 { return d.num }

// fitsToken reports whether a token with the device's number is for d, which may be nil. See nodepb.Ask.Linked.
func (d *device) fitsToken(linked uint64) bool {
	return d != nil && (linked == 0 || linked == d.row.GetLinked())
}

func (d *device) attached() bool { return d.att.Conn != 0 }

// online reports whether the device has a session, or one that is about to begin.
func (d *device) online() bool { return d.attached() || d.next.Conn != 0 }

// acked is the highest seq that the device has acked.
func (d *device) acked() uint64 { return max(d.cursor, d.heldAck) }

// get returns the device with this number, or nil.
func (ds *devices) get(n uint32) *device {
	for _, d := range ds.list {
		if d.number() == n {
			return d
		}
	}
	return nil
}

// online reports whether any device is online.
func (ds *devices) online() bool {
	return slices.ContainsFunc(ds.list, (*device).online)
}

func (ds *devices) lastSeen() uint64 {
	var t uint64
	for _, d := range ds.list {
		t = max(t, d.seen)
	}
	return t
}

// others returns the numbers of all devices except n.
func (ds *devices) others(n uint32) []uint32 {
	var o []uint32
	for _, d := range ds.list {
		if d.number() != n {
			o = append(o, d.number())
		}
	}
	return o
}

// gets reports whether an entry after the device's start is for the device.
func (d *device) gets(it *item) bool {
	return d.num != it.skip && (!d.hides || !ranges.Contains(d.hidden(), it.seq))
}

// hidden returns the seqs that predate the device and are not in its backlog.
func (d *device) hidden() []*storepb.Range { return d.row.GetHidden() }

func (ds *devices) ackedByAny(it item) bool {
	return slices.ContainsFunc(ds.list, func(d *device) bool {
		return d.start < it.seq && d.cursor >= it.seq && ds.delivers(d, &it)
	})
}

// lastUsed is when a device last did anything. For one that is connected or waiting in a
// long poll, it is later than for any other.
func (ds *devices) lastUsed(d *device) uint64 {
	if d.online() || ds.u.polls.isParked(d) {
		return ds.u.ctx.Now + 1
	}
	return max(d.seen, d.used)
}

// link adds the device, and tells the others of it.
func (ds *devices) link(m *nodepb.LinkDevice, unclaimed bool) *device {
	ds.u.account.SkippedDevices = ds.u.skippedDevices()
	ds.u.account.LastDevice = ds.u.lastDevice() + 1
	ds.u.putAccount()
	row := &storepb.DeviceRow{Device: ds.u.account.GetLastDevice(), Name: m.GetName(), Linked: ds.u.ctx.Now}
	if len(ds.list) == 1 && ds.u.ctx.Now >= ds.list[0].seen+ds.u.settings.refresh() {
		ds.spare(ds.list[0]) // an only device may stay away for ever, so its absence counts from now
	}
	if len(ds.list) > 0 {
		ds.u.index.append(ds.event(&storepb.DeviceEvent{Linked: []*storepb.DeviceRow{row}}), 0, nil)
		row = proto.CloneOf(row)
		row.Start, row.Hidden = ds.u.index.backlog()
	} else {
		row.Start = ds.u.index.firstStored() - 1
	}
	row.RefreshHash, row.Keyless, row.Unclaimed = m.GetRefreshHash(), ds.linksKeyless(), unclaimed
	ds.u.put(mailbox.Device, mailbox.U32(row.GetDevice()), row)
	ds.u.raiseDevice(hook.DeviceLinked, row)
	// This is the user's only device. Every group, even an unencrypted one, must now wait for the user's acks.
	if len(ds.list) == 0 {
		ds.u.answers.noteDevicesChanged()
	} else {
		ds.u.answers.noteReaderAdded()
	}
	ds.u.header.changed = true
	return ds.add(row, ds.u.ctx.Now)
}

// heldByAny reports whether an ack that waits for the outbox covers the entry.
func (ds *devices) heldByAny(it *item) bool {
	return slices.ContainsFunc(ds.list, func(d *device) bool { return d.start < it.seq && d.heldAck >= it.seq && ds.delivers(d, it) })
}

// unlinkOthers unlinks every device but keep, which may be 0, and the evicted devices too. It returns the
// sessions that must close, with those of devices that were unlinked before. It needs space in the outbox.
func (ds *devices) unlinkOthers(keep uint32) []actor.Attachment {
	ds.u.acks.applyHeld()
	wasOnline := ds.online()
	ds.forgetEvicted()
	for _, n := range ds.others(keep) {
		ds.unlink(ds.get(n), closeUnlinked)
	}
	presenceOf(ds.u).noteOffline(wasOnline)
	ds.u.schedule()
	return slices.DeleteFunc(slices.Clone(ds.u.sessions.ending), func(a actor.Attachment) bool { return a.Device == keep })
}

func (ds *devices) event(e *storepb.DeviceEvent) *storepb.Entry {
	return &storepb.Entry{Expires: ds.u.ttl(0), Body: &storepb.Entry_DeviceEvent{DeviceEvent: e}}
}

// unlink removes a device and the entries that waited only for it. It returns the sessions
// that must close, which get the close code.
func (ds *devices) unlink(d *device, code uint32) []actor.Attachment {
	ds.u.convs.loadFor(ds.u.index.items)
	ds.list = slices.DeleteFunc(ds.list, func(x *device) bool { return x == d })
	ds.end(d, code, "this device was unlinked")
	ds.dropUnwanted(ds.u.acks.keepAcks())
	if len(ds.list) > 0 {
		ds.u.index.append(ds.event(&storepb.DeviceEvent{Unlinked: []uint32{d.number()}}), 0, nil)
		ds.u.sessions.tellDevices()
	} else {
		disappearingOf(ds.u).tellBranches()
	}
	return ds.u.sessions.endingOf(d.number())
}

// dropUnwanted deletes the entries that no device waits for, and also stores the watermarks of peers.
func (ds *devices) dropUnwanted(peers []string) {
	gone, lost := ds.u.index.sweep(0, ds.u.index.lastSeq)
	for _, peer := range lost {
		ds.u.convs.get(peer).advance()
		ds.u.push.unreadFell(peer, 0)
		peers = withPeer(peers, peer)
	}
	if len(gone)+len(peers) > 0 {
		ds.u.index.progress(gone, nil, peers...)
	}
	ds.u.convs.receipts(lost)
}

// end closes the sessions of an unlinked device, and deletes its rows.
func (ds *devices) end(d *device, code uint32, why string) {
	for _, a := range [...]actor.Attachment{d.att, d.next} {
		ds.u.sessions.kick(a, code, why)
	}
	if code == closeUnlinked {
		ds.rememberUnlinked(d)
	}
	ds.u.polls.wake(func(p actor.Attachment) bool { return p.Device == d.number() })
	for _, kind := range []mailbox.Kind{mailbox.Device, mailbox.Cursor, mailbox.Seen} {
		ds.u.put(kind, mailbox.U32(d.number()), nil)
	}
	ds.u.header.changed = true
	pushTargetsOf(ds.u).release(d)
	ds.u.deleteDeviceRows(d.number())
	ds.u.answers.noteDevicesChanged()
	ds.u.raiseDevice(hook.DeviceUnlinked, d.row)
}

// seenAtLimit is how stale a stored last-seen time may be while the user has limits.Devices.
const seenAtLimit = time.Minute

// refreshSeen updates a device's stored last-seen time if it is stale. That row decides
// absence after a change of leader, and for a device that only polls. At the limit of
// devices it also decides which one is replaced, so it is kept fresher.
func (ds *devices) refreshSeen(d *device) {
	d.used = ds.u.ctx.Now
	stale := ds.u.settings.refresh()
	if len(ds.list) >= limits.Devices {
		stale = min(stale, uint64(seenAtLimit.Milliseconds()))
	}
	if ds.u.ctx.Now >= d.seen+stale {
		ds.markSeen(d)
	}
}

// markSeen records when a device was last online.
func (ds *devices) markSeen(d *device) {
	d.seen, d.spared = ds.u.ctx.Now, 0
	ds.u.put(mailbox.Seen, mailbox.U32(d.number()), &storepb.SeenRow{LastSeen: d.seen})
}

// numbers yields the numbers of the linked devices, in order.
func (ds *devices) numbers(yield func(uint32) bool) {
	for _, d := range ds.list {
		if !yield(d.number()) {
			return
		}
	}
}
