package group

import (
	"cmp"

	"github.com/rookery-im/rookery/internal/feature"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// markDisappearing gives a new entry the time at which a timer ends it. An edit ends with its target.
func markDisappearing(t *step, e *storepb.Entry, edits bool) {
	timers, m, o := t.row.GetTimers(), e.GetMessage(), &t.output
	if len(timers) == 0 || o.ctx.Level < feature.Recovery {
		return
	}
	at := Disappears(timers, m)
	if edits {
		target, err := t.senders[m.GetFrom()].Search(o.ctx.Rows, m.GetFrom(), m.GetReplyTo())
		o.out.Err = cmp.Or(o.out.Err, err)
		if target.Order != 0 && (len(timers) < KeptTimers || target.Time > timers[0].GetTime()) {
			at = Disappears(timers, &storepb.Message{Time: target.Time})
		} else {
			at = lastDisappearance(timers, m.GetTime())
		}
	}
	if at < e.GetExpires() {
		e.Disappears = at
	}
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
// cover a channel's posts, and entries from before feature level Recovery.
func shownUntil(timers []*storepb.GroupTimer, e *storepb.Entry) uint64 {
	if e.GetEmptied() {
		return 0
	}
	return earliest(e.GetExpires(), e.GetDisappears(), Disappears(timers, messageOf(e)))
}
