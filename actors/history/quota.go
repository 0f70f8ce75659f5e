package history

import (
	"github.com/rookery-im/rookery/internal/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// blockBytes is the unit of storepb.HistoryUsage.
const blockBytes = 4 << 10

// seekThreads is how many threads one message at the quota compares.
const seekThreads = 8

// usage returns one of the two sums. Each has the whole quota, so strangers displace nothing from a
// conversation in which the owner has written.
func (w *Writer) usage(answered bool) *storepb.HistoryUsage {
	u := &w.log.head.Unanswered
	if answered {
		u = &w.log.head.Answered
	}
	if *u == nil {
		*u = &storepb.HistoryUsage{}
	}
	return *u
}

// count brings the head up to date with a thread's size.
func (w *Writer) count(t *thread) {
	blocks := t.GetBytes() / blockBytes
	if blocks == t.stored.blocks && (blocks == 0 || t.GetAnswered() == t.stored.answered) {
		return
	}
	w.changeHead()
	from, to := w.usage(t.stored.answered), w.usage(t.GetAnswered())
	if from.Blocks -= t.stored.blocks; from.GetLargest() == t.name {
		from.Largest, from.LargestBlocks = "", 0
	}
	if to.Blocks += blocks; blocks > to.GetLargestBlocks() {
		to.Largest, to.LargestBlocks = t.name, blocks
	}
}

// displace deletes, at the quota, the oldest records of the thread that has grown or of a larger one.
// It frees only as much as was added, so a lower quota stops the growth and wipes nothing.
func (w *Writer) displace(grown *thread, added uint64) {
	u := w.usage(grown.GetAnswered())
	if w.quota == 0 || u.GetBlocks()*blockBytes <= w.quota {
		return
	}
	if w.log.head.GetLastThread() > 1 {
		w.seekLargest(u, grown.GetAnswered())
	}
	name := grown.name
	if u.GetLargestBlocks() > grown.GetBytes()/blockBytes {
		name = u.GetLargest()
	}
	t := w.thread(name)
	size := t.GetBytes()
	w.out.Displaced += w.trim(t, limits.HistoryExpireRecords, func(rec *Record) bool {
		return size-t.GetBytes() < added && t.GetBytes() >= uint64(rec.size)+blockBytes
	})
}

// seekLargest compares the next few threads with the largest known, because count sees only those
// that change.
func (w *Writer) seekLargest(u *storepb.HistoryUsage, answered bool) {
	w.changeHead()
	left := seekThreads
	w.scan(dataRow, w.view.keys.conversation(""), []byte(u.GetCompared()+"\x00"), func(name, value []byte) bool {
		var t storepb.HistoryThread
		u.Compared = string(name)
		if w.ok(t.UnmarshalVT(value)) && t.GetAnswered() == answered && t.GetBytes()/blockBytes > u.GetLargestBlocks() {
			u.Largest, u.LargestBlocks = u.GetCompared(), t.GetBytes()/blockBytes
		}
		left--
		return left > 0
	})
	if left > 0 {
		u.Compared = ""
	}
}
