package user

import (
	"cmp"
	"crypto/subtle"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/hook"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// link links a new device. Its history begins after the newest entry, or with its
// backlog, or with the oldest stored entry if it is the first device. The answer waits until
// every session of the user stamps its sends with the new device, so that every send accepted
// after the answer has a copy for it. Sessions that have not attached again since a change of
// leader are unknown here. Their sends are copied anyway, as soon as their node or the
// recipient's node knows of the new leader (Send.term), which announces itself at once and
// every 300 ms. In that short gap, a send by a user's only device asks for no copy, and the
// new device misses it.
func (f links) link(ask *nodepb.Ask) {
	m := ask.GetLinkDevice()
	if refusal := f.refuse(m); refusal != nil {
		f.u.fail(ask, refusal)
		return
	}
	wasOnline := f.u.devices.online()
	var replaced *device
	if len(f.u.devices.list) >= limits.Devices {
		f.u.acks.applyHeld()
		replaced = slices.MinFunc(f.u.devices.list, func(a, b *device) int { return cmp.Compare(f.u.devices.lastUsed(a), f.u.devices.lastUsed(b)) })
	}
	d := f.u.devices.link(m)
	var ending []actor.Attachment
	if replaced != nil {
		ending = f.u.devices.unlink(replaced) // after linking, or it would delete the backlog
		presenceOf(f.u).noteOffline(wasOnline)
	}
	l := pendingAnswer{request: ask.GetRequest(), device: d.number(), epoch: f.u.index.lastSeq, waiting: f.u.sessions.tellDevices()}
	for _, a := range ending {
		l.waiting[a.Session] = struct{}{}
	}
	f.u.answers.await(l)
	f.u.schedule()
}

// refuse returns the reason why a device cannot be linked now, or nil.
func (f links) refuse(m *nodepb.LinkDevice) *nodepb.Fault {
	atLimit := len(f.u.devices.list) >= limits.Devices
	switch {
	case !f.u.exists() || f.u.account.GetPassword() != m.GetPassword():
		return fault.New(fault.Unauthenticated, "", "user or password: not right")
	case f.u.account.GetBanned():
		return fault.Banned()
	case atLimit && !m.GetReplaceOldest():
		return f.tooManyDevices()
	case atLimit && f.u.ctx.OutboxFull, f.u.answers.cannotTellGroups():
		return outboxFull()
	case f.u.sessions.anyUnreachable():
		// The answer would time out waiting for that session, and leave a device that no client holds.
		return fault.New(fault.Unavailable, "", "a device of the user is connected to a node that does not answer; try again")
	}
	return nil
}

func (f links) tooManyDevices() *nodepb.Fault {
	refusal := fault.New(fault.FailedPrecondition, fault.ReasonDeviceLimit, "the user has %d devices, which is the limit; unlink one", limits.Devices)
	if f.u.ctx.Level >= feature.Accounts {
		refusal.Message += ", or set replaceOldest"
		for _, d := range f.u.devices.list {
			refusal.Devices = append(refusal.Devices, &nodepb.SeenDevice{
				Device: d.number(), Name: d.row.GetName(), Linked: d.row.GetLinked(), LastSeen: min(f.u.devices.lastUsed(d), f.u.ctx.Now),
			})
		}
	}
	return refusal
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
func (ds *devices) link(m *nodepb.LinkDevice) *device {
	ds.u.account.LastDevice = ds.u.lastDevice() + 1
	ds.u.putAccount()
	row := &storepb.DeviceRow{Device: ds.u.account.GetLastDevice(), Name: m.GetName(), Linked: ds.u.ctx.Now}
	if len(ds.list) == 1 {
		ds.refreshSeen(ds.list[0]) // an only device may stay away for ever, so its absence counts from now
	}
	if len(ds.list) > 0 {
		ds.u.index.append(ds.event(&storepb.DeviceEvent{Linked: []*storepb.DeviceRow{row}}), 0, nil)
		row = proto.CloneOf(row)
		row.Start = ds.u.index.lastSeq
		if m.GetBacklog() {
			row.Start, row.Hidden = ds.u.index.backlog(m.GetEncryptedBacklog())
		}
	} else {
		row.Start = ds.u.index.firstStored() - 1
	}
	row.RefreshHash, row.Keyless = m.GetRefreshHash(), ds.linksKeyless(m)
	ds.u.put(mailbox.Device, mailbox.U32(row.GetDevice()), row)
	ds.u.raiseDevice(hook.DeviceLinked, row)
	ds.u.answers.noteDevicesChanged()
	return ds.add(row, ds.u.ctx.Now)
}

// backlog selects the messages and group events that no device has acked, for a new device.
// It returns the seq before the first, and the stored entries after it that are not selected.
// A message with a payload for each device has none for the new one, whose ack would
// report it as delivered. It is selected only for a device that can ask the sender for it.
func (ix *index) backlog(perDevice bool) (start uint64, hidden []*storepb.Range) {
	ix.u.convs.loadFor(ix.items)
	start = ix.lastSeq
	var run *storepb.Range
	for i := range ix.items {
		it := &ix.items[i]
		switch message := it.group || it.kind == itemInbound || it.kind == itemCopy; {
		case message && (perDevice || !it.perDevice) && !ix.u.quota.taken(it) && !ix.u.devices.heldByAny(it):
			start, run = min(start, it.seq-1), nil
		case it.seq <= start:
		case run == nil:
			run = &storepb.Range{First: it.seq, Last: it.seq}
			hidden = append(hidden, run)
		default:
			run.Last = it.seq
		}
	}
	return start, hidden
}

// heldByAny reports whether an ack that waits for the outbox covers the entry.
func (ds *devices) heldByAny(it *item) bool {
	return slices.ContainsFunc(ds.list, func(d *device) bool { return d.start < it.seq && d.heldAck >= it.seq && d.gets(it) })
}

// checkRefresh compares the hash of a refresh token. The hash is in the device's row, so it
// ends with the device, and device numbers are never reused.
func (f links) checkRefresh(ask *nodepb.Ask) {
	m := ask.GetCheckRefresh()
	d := f.u.devices.get(m.GetDevice())
	if d == nil || len(m.GetHash()) == 0 || subtle.ConstantTimeCompare(d.row.GetRefreshHash(), m.GetHash()) != 1 {
		f.u.fail(ask, fault.New(fault.Unauthenticated, fault.ReasonDeviceUnlinked, "refreshToken: is not that of a linked device"))
		return
	}
	if f.u.account.GetBanned() {
		f.u.fail(ask, fault.Banned())
		return
	}
	f.u.devices.refreshSeen(d)
	f.u.done(ask)
}

// addRefresh gives a refresh token to a device that was linked without one.
func (f links) addRefresh(ask *nodepb.Ask) {
	d := f.u.devices.get(ask.GetDevice())
	if len(d.row.GetRefreshHash()) > 0 {
		f.u.fail(ask, fault.New(fault.AlreadyExists, "", "the device has a refresh token"))
		return
	}
	d.row = proto.CloneOf(d.row)
	d.row.RefreshHash = ask.GetAddRefresh().GetHash()
	f.u.put(mailbox.Device, mailbox.U32(d.number()), d.row)
	f.u.done(ask)
}
