package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
)

// tick expires entries and rows of features, and unlinks devices that have been away too long,
// except the last that can read. While the outbox is full, work that would send a receipt waits for a later tick.
func (u *State) tick(m actor.Tick) {
	u.acks.retry = 0
	u.answers.endGroupWaits()
	u.convs.sendDueNotices()
	if u.ctx.OutboxFull {
		u.acks.retryLater()
	} else {
		u.acks.applyHeld()
	}
	u.index.expire(m)
	for _, expire := range u.kind.expire {
		expire(u, m.Clock())
	}
	for _, d := range u.devices.list {
		if d.online() {
			u.devices.refreshSeen(d)
		}
	}
	if !u.ctx.OutboxFull {
		u.devices.evictAbsent(m.Expiry)
	}
	u.schedule()
}

// expired reports whether an entry must leave the mailbox, or must not enter it.
func (u *State) expired(it *item, now actor.Tick) bool {
	f := disappearingOf(u)
	return f.ended(it, now) && (f.byClock(it) || !u.reprieved())
}

// reprieved reports whether nothing may expire by age, because of a quarantine.
func (u *State) reprieved() bool {
	if !u.readReprieve && u.rows.Store != nil && u.rows.Err == nil {
		u.readReprieve = true
		u.reprieve, u.rows.Err = actor.ReprieveOf(u.rows.Store, u.id, u.ctx.Expiry)
	}
	return u.ctx.Expiry < u.reprieve
}

// loadExpiring is loadFor for the entries that have expired by a time.
func (cs *conversations) loadExpiring(now actor.Tick) {
	for i := range cs.u.index.items {
		if it := &cs.u.index.items[i]; disappearingOf(cs.u).ended(it, now) && it.needsConv() {
			cs.get(it.peer)
		}
	}
}

// expire deletes the entries that have expired by a time.
func (ix *index) expire(now actor.Tick) {
	ix.u.convs.loadExpiring(now)
	ix.dropWhere(dropExpired, func(it item) bool {
		return ix.u.expired(&it, now) && !(ix.u.ctx.OutboxFull && it.kind == itemInbound && !it.acked)
	})
}

// dropWhere deletes entries, whose conversations must be in memory. Those that no device has acked are undelivered.
func (ix *index) dropWhere(why dropReason, match func(item) bool) {
	var gone []uint64
	var moved []string
	ix.items = slices.DeleteFunc(ix.items, func(it item) bool {
		if !match(it) {
			return false
		}
		gone = append(gone, it.seq)
		moved = ix.discard(it, why, moved)
		return true
	})
	for _, peer := range moved {
		ix.u.convs.get(peer).advance()
		ix.u.push.unreadFell(peer, 0)
	}
	if len(gone) > 0 {
		ix.progress(gone, nil, moved...)
		ix.u.convs.receipts(moved)
	}
}
