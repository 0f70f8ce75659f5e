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

// linkDevice links a new device. Its history begins after the newest entry, or with its
// backlog, or with the oldest stored entry if it is the first device. The answer waits until
// every session of the user stamps its sends with the new device, so that every send accepted
// after the answer has a copy for it. Sessions that have not attached again since a change of
// leader are unknown here. Their sends are copied anyway, as soon as their node or the
// recipient's node knows of the new leader (Send.term), which announces itself at once and
// every 300 ms. In that short gap, a send by a user's only device asks for no copy, and the
// new device misses it.
func (t *stepper) linkDevice(ask *nodepb.Ask) {
	m := ask.GetLinkDevice()
	if f := t.refuseLink(m); f != nil {
		t.fail(ask, f)
		return
	}
	wasOnline := t.online()
	var replaced *device
	if len(t.devices) >= limits.Devices {
		t.applyHeldAcks()
		replaced = slices.MinFunc(t.devices, func(a, b *device) int { return cmp.Compare(t.lastUsed(a), t.lastUsed(b)) })
	}
	d := t.link(m)
	var ending []actor.Attachment
	if replaced != nil {
		ending = t.unlink(replaced) // after linking, or it would delete the backlog
		t.noteOffline(wasOnline)
	}
	l := pendingAnswer{request: ask.GetRequest(), device: d.number(), epoch: t.lastSeq, waiting: t.tellDevices()}
	for _, a := range ending {
		l.waiting[a.Session] = struct{}{}
	}
	t.await(l)
	t.schedule()
}

// refuseLink returns the reason why a device cannot be linked now, or nil.
func (t *stepper) refuseLink(m *nodepb.LinkDevice) *nodepb.Fault {
	atLimit := len(t.devices) >= limits.Devices
	switch {
	case !t.exists() || t.account.GetPassword() != m.GetPassword():
		return fault.New(fault.Unauthenticated, "", "user or password: not right")
	case t.account.GetBanned():
		return fault.Banned()
	case atLimit && !m.GetReplaceOldest():
		return t.tooManyDevices()
	case atLimit && t.ctx.OutboxFull, t.cannotTellGroups():
		return outboxFull()
	case t.hasUnreachableSession():
		// The answer would time out waiting for that session, and leave a device that no client holds.
		return fault.New(fault.Unavailable, "", "a device of the user is connected to a node that does not answer; try again")
	}
	return nil
}

func (t *stepper) tooManyDevices() *nodepb.Fault {
	f := fault.New(fault.FailedPrecondition, fault.ReasonDeviceLimit, "the user has %d devices, which is the limit; unlink one", limits.Devices)
	if t.ctx.Level >= feature.Accounts {
		f.Message += ", or set replaceOldest"
		for _, d := range t.devices {
			f.Devices = append(f.Devices, &nodepb.SeenDevice{
				Device: d.number(), Name: d.row.GetName(), Linked: d.row.GetLinked(), LastSeen: min(t.lastUsed(d), t.ctx.Now),
			})
		}
	}
	return f
}

// lastUsed is when a device last did anything. For one that is connected or waiting in a
// long poll, it is later than for any other.
func (t *stepper) lastUsed(d *device) uint64 {
	if d.online() || slices.ContainsFunc(t.parked, func(p actor.Attachment) bool { return p.Device == d.number() }) {
		return t.ctx.Now + 1
	}
	return max(d.seen, d.used)
}

// link adds the device, and tells the others of it.
func (t *stepper) link(m *nodepb.LinkDevice) *device {
	t.account.LastDevice = t.lastDevice() + 1
	t.putAccount()
	row := &storepb.DeviceRow{Device: t.account.GetLastDevice(), Name: m.GetName(), Linked: t.ctx.Now}
	if len(t.devices) == 1 {
		t.refreshSeen(t.devices[0]) // an only device may stay away for ever, so its absence counts from now
	}
	if len(t.devices) > 0 {
		t.append(t.deviceEvent(&storepb.DeviceEvent{Linked: []*storepb.DeviceRow{row}}), 0, nil)
		row = proto.CloneOf(row)
		row.Start = t.lastSeq
		if m.GetBacklog() {
			row.Start, row.Hidden = t.backlog(m.GetEncryptedBacklog())
		}
	} else {
		row.Start = t.firstStored() - 1
	}
	row.RefreshHash, row.Keyless = m.GetRefreshHash(), t.linksKeyless(m)
	t.put(mailbox.Device, mailbox.U32(row.GetDevice()), row)
	t.raiseDevice(hook.DeviceLinked, row)
	t.noteDevicesChanged()
	return t.addDevice(row, t.ctx.Now)
}

// backlog selects the messages and group events that no device has acked, for a new device.
// It returns the seq before the first, and the stored entries after it that are not selected.
// A message with a payload for each device has none for the new one, whose ack would
// report it as delivered. It is selected only for a device that can ask the sender for it.
func (s *State) backlog(perDevice bool) (start uint64, hidden []*storepb.Range) {
	s.loadFor(s.index)
	start = s.lastSeq
	var run *storepb.Range
	for i := range s.index {
		it := &s.index[i]
		switch message := it.group || it.kind == itemInbound || it.kind == itemCopy; {
		case message && (perDevice || !it.perDevice) && !s.taken(it) && !s.heldByAny(it):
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
func (s *State) heldByAny(it *item) bool {
	return slices.ContainsFunc(s.devices, func(d *device) bool { return d.start < it.seq && d.heldAck >= it.seq && d.gets(it) })
}

// checkRefresh compares the hash of a refresh token. The hash is in the device's row, so it
// ends with the device, and device numbers are never reused.
func (t *stepper) checkRefresh(ask *nodepb.Ask) {
	m := ask.GetCheckRefresh()
	d := t.device(m.GetDevice())
	if d == nil || len(m.GetHash()) == 0 || subtle.ConstantTimeCompare(d.row.GetRefreshHash(), m.GetHash()) != 1 {
		t.fail(ask, fault.New(fault.Unauthenticated, fault.ReasonDeviceUnlinked, "refreshToken: is not that of a linked device"))
		return
	}
	if t.account.GetBanned() {
		t.fail(ask, fault.Banned())
		return
	}
	t.refreshSeen(d)
	t.done(ask)
}

// addRefresh gives a refresh token to a device that was linked without one.
func (t *stepper) addRefresh(ask *nodepb.Ask) {
	d := t.device(ask.GetDevice())
	if len(d.row.GetRefreshHash()) > 0 {
		t.fail(ask, fault.New(fault.AlreadyExists, "", "the device has a refresh token"))
		return
	}
	d.row = proto.CloneOf(d.row)
	d.row.RefreshHash = ask.GetAddRefresh().GetHash()
	t.put(mailbox.Device, mailbox.U32(d.number()), d.row)
	t.done(ask)
}
