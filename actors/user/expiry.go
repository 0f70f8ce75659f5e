package user

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// tick expires entries and status posts, and unlinks devices that have been away too long,
// except the last one. While the outbox is full, work that would send a receipt waits for a later tick.
func (t *stepper) tick(m actor.Tick) {
	t.retry = 0
	t.endGroupWaits()
	if t.ctx.OutboxFull {
		t.retryLater()
	} else {
		t.applyHeldAcks()
	}
	t.expire(m.Expiry)
	t.deleteStatuses(func(at uint64) bool { return statusExpiry(at) <= m.Expiry })
	for _, d := range t.devices {
		if d.online() {
			t.refreshSeen(d)
		}
	}
	if !t.ctx.OutboxFull {
		t.unlinkAbsent(m.Expiry)
	}
	t.schedule()
}

// loadExpiring is loadFor for the entries that have expired by a time.
func (s *State) loadExpiring(now uint64) {
	for i := range s.index {
		if it := &s.index[i]; it.expires != 0 && it.expires <= now && it.needsConv() {
			s.conv(it.peer)
		}
	}
}

// expire deletes the entries that have expired by a time.
func (t *stepper) expire(now uint64) {
	t.loadExpiring(now)
	var gone []uint64
	var moved []string
	t.index = slices.DeleteFunc(t.index, func(it item) bool {
		if it.expires == 0 || it.expires > now || t.ctx.OutboxFull && it.kind == itemInbound && !it.acked {
			return false
		}
		gone = append(gone, it.seq)
		moved = t.discard(it, moved)
		return true
	})
	for _, peer := range moved {
		t.conv(peer).advance()
	}
	if len(gone) > 0 {
		t.progress(gone, nil, moved...)
		t.receipts(moved)
	}
}

func (t *stepper) unlinkAbsent(now uint64) {
	for d := t.absent(now); d != nil; d = t.absent(now) {
		t.unlink(d)
	}
	t.tellGroups(0)
}

// absent returns the device that has been away longest, if that is too long. A user's only
// device is never absent.
func (s *State) absent(now uint64) *device {
	if len(s.devices) < 2 {
		return nil
	}
	var longest *device
	for _, d := range s.devices {
		if !d.online() && d.seen+s.settings.ttl() <= now && (longest == nil || d.seen < longest.seen) {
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
func (t *stepper) refreshSeen(d *device) {
	d.used = t.ctx.Now
	stale := t.settings.refresh()
	if len(t.devices) >= limits.Devices {
		stale = min(stale, uint64(seenAtLimit.Milliseconds()))
	}
	if t.ctx.Now >= d.seen+stale {
		t.markSeen(d)
	}
}

// markSeen records when a device was last online.
func (t *stepper) markSeen(d *device) {
	d.seen = t.ctx.Now
	t.put(mailbox.Seen, mailbox.U32(d.number()), &storepb.SeenRow{LastSeen: d.seen})
}
