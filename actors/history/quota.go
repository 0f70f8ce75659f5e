package history

import (
	"github.com/rookery-im/rookery/internal/domain/limits"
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

// largest returns the largest known thread of a sum.
func (w *Writer) largest(answered bool) string {
	if answered {
		return w.log.head.GetAnswered().GetLargest()
	}
	return w.log.head.GetUnanswered().GetLargest()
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
// wasLargest is the largest thread that was known before.
func (w *Writer) displace(grown *thread, added uint64, wasLargest string) {
	u := w.usage(grown.GetAnswered())
	if w.quota == 0 || u.GetBlocks()*blockBytes <= w.quota {
		return
	}
	var compared []string
	if w.log.head.GetLastThread() > 1 {
		compared = w.seekLargest(u, grown.GetAnswered())
	}
	name := grown.name
	if u.GetLargestBlocks() > grown.GetBytes()/blockBytes {
		name = u.GetLargest()
	}
	var freed uint64
	free := func(t *thread, spare func(*Record) bool) {
		size := t.GetBytes()
		w.out.Displaced += w.trim(t, limits.HistoryExpireRecords, func(rec *Record) bool { return freed+size-t.GetBytes() < added && !spare(rec) })
		freed += size - t.GetBytes()
	}
	t := w.thread(name)
	free(t, func(rec *Record) bool { return t.GetBytes() < uint64(rec.size)+blockBytes })
	// Even the largest thread is down to its last message, so others must give up theirs.
	for _, other := range append(compared, wasLargest) {
		if freed < added && other != grown.name && other != "" {
			if t := w.thread(other); t.GetAnswered() == grown.GetAnswered() {
				free(t, func(*Record) bool { return t.GetBytes() < blockBytes })
			}
		}
	}
}

// seekLargest compares the next few threads with the largest known, because count sees only those
// that change. It returns those that count towards the sum.
func (w *Writer) seekLargest(u *storepb.HistoryUsage, answered bool) (compared []string) {
	w.changeHead()
	left := seekThreads
	w.scan(dataRow, w.view.keys.conversation(""), []byte(u.GetCompared()+"\x00"), func(name, value []byte) bool {
		var t storepb.HistoryThread
		u.Compared = string(name)
		if w.ok(t.UnmarshalVT(value)) && t.GetAnswered() == answered && t.GetBytes() >= blockBytes {
			if compared = append(compared, u.GetCompared()); t.GetBytes()/blockBytes > u.GetLargestBlocks() {
				u.Largest, u.LargestBlocks = u.GetCompared(), t.GetBytes()/blockBytes
			}
		}
		left--
		return left > 0
	})
	if left > 0 {
		u.Compared = ""
	}
	return compared
}
