package group

import (
	"cmp"

	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/internal/feature"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// markDisappearing gives a new entry the time at which a timer ends it.
func markDisappearing(t *step, e *storepb.Entry, edits bool) {
	timers, m, o := t.row.GetTimers(), messageOf(e), &t.output
	if len(timers) == 0 || o.ctx.Level < feature.Recovery {
		return
	}
	at := Disappears(timers, m)
	if edits {
		target, err := t.senders[m.GetFrom()].Search(o.ctx.Rows, m.GetFrom(), m.GetReplyTo())
		if target.Time == 0 && err == nil {
			target.Time, err = t.kept.View(t.id, &o.ctx).TimeOf(o.ctx.Rows, t.id, m.GetFrom(), m.GetReplyTo())
		}
		o.out.Err = cmp.Or(o.out.Err, err)
		at = EditDisappears(timers, m, target.Time)
	}
	if at < e.GetExpires() {
		e.Disappears = at
	}
}

// EditDisappears returns when a conversation's timers end an edit, or 0. It ends with its target, whose
// time is 0 if that is not known. In doubt it stays, because a device may need it for a message that stays.
func EditDisappears(timers []*storepb.GroupTimer, edit *storepb.Message, target uint64) uint64 {
	if target != 0 {
		return Disappears(timers, &storepb.Message{Time: target})
	}
	// The ids' clock may be wrong, or the edit may have waited in an outbox. Each spoils one of the two estimates.
	written, timeBased := dedup.MadeAt(edit.GetReplyTo())
	corrected := written
	if edited, ok := dedup.MadeAt(edit.GetId()); ok {
		corrected = edit.GetTime()>>16 - min(edit.GetTime()>>16, edited-min(edited, written))
	}
	timed := func(at uint64) bool { return Disappears(timers, &storepb.Message{Time: at << 16}) != 0 }
	if !timeBased || !timed(written) || !timed(corrected) {
		return 0
	}
	return lastDisappearance(timers, edit.GetTime())
}

// lastDisappearance returns when the timers have ended all that they can of the messages before a time.
// It is 0 if they have by then.
func lastDisappearance(timers []*storepb.GroupTimer, time uint64) uint64 {
	at := Disappears(timers, &storepb.Message{Time: time})
	for _, change := range timers {
		at = max(at, Disappears(timers, &storepb.Message{Time: change.GetTime()}))
	}
	if at <= time>>16 {
		return 0
	}
	return at
}

// shownUntil returns when pages stop showing an entry of the log, which may be nil. The timers
// cover entries from before feature level Recovery.
func shownUntil(timers []*storepb.GroupTimer, e *storepb.Entry) uint64 {
	if e.GetEmptied() {
		return 0
	}
	return earliest(e.GetExpires(), e.GetDisappears(), Disappears(timers, messageOf(e)))
}
