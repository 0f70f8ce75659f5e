package user

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// tick expires entries and rows of features, and unlinks devices that have been away too long,
// except the last one. While the outbox is full, work that would send a receipt waits for a later tick.
func (u *State) tick(m actor.Tick) {
	u.acks.retry = 0
	u.answers.endGroupWaits()
	if u.ctx.OutboxFull {
		u.acks.retryLater()
	} else {
		u.acks.applyHeld()
	}
	u.index.expire(m.Expiry)
	for _, expire := range u.kind.expire {
		expire(u, m.Expiry)
	}
	for _, d := range u.devices.list {
		if d.online() {
			u.devices.refreshSeen(d)
		}
	}
	if !u.ctx.OutboxFull {
		u.devices.unlinkAbsent(m.Expiry)
	}
	u.schedule()
}

// loadExpiring is loadFor for the entries that have expired by a time.
func (cs *conversations) loadExpiring(now uint64) {
	for i := range cs.u.index.items {
		if it := &cs.u.index.items[i]; it.expires != 0 && it.expires <= now && it.needsConv() {
			cs.get(it.peer)
		}
	}
}

// expire deletes the entries that have expired by a time.
func (ix *index) expire(now uint64) {
	ix.u.convs.loadExpiring(now)
	var gone []uint64
	var moved []string
	ix.items = slices.DeleteFunc(ix.items, func(it item) bool {
		if it.expires == 0 || it.expires > now || ix.u.ctx.OutboxFull && it.kind == itemInbound && !it.acked {
			return false
		}
		gone = append(gone, it.seq)
		moved = ix.discard(it, moved)
		return true
	})
	for _, peer := range moved {
		ix.u.convs.get(peer).advance()
	}
	if len(gone) > 0 {
		ix.progress(gone, nil, moved...)
		ix.u.convs.receipts(moved)
	}
}

func (ds *devices) unlinkAbsent(now uint64) {
	for d := ds.absent(now); d != nil; d = ds.absent(now) {
		ds.unlink(d)
	}
	ds.u.answers.tellGroups(0)
}

// absent returns the device that has been away longest, if that is too long. A user's only
// device is never absent.
func (ds *devices) absent(now uint64) *device {
	if len(ds.list) < 2 {
		return nil
	}
	var longest *device
	for _, d := range ds.list {
		if !d.online() && d.seen+ds.u.settings.ttl() <= now && (longest == nil || d.seen < longest.seen) {
			longest = d
		}
	}
	return longest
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
	d.seen = ds.u.ctx.Now
	ds.u.put(mailbox.Seen, mailbox.U32(d.number()), &storepb.SeenRow{LastSeen: d.seen})
}
