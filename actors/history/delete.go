package history

import (
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Clear hides a conversation's records at once. Expire deletes them.
func (w *Writer) Clear(conversation string) {
	if t := w.thread(conversation); t.GetNumber() != 0 {
		t.Bytes = 0
		w.saveThread(t)
		w.startPurge(w.view.keys.thread(t.GetNumber()))
	}
}

// Forget deletes the messages with an id.
func (w *Writer) Forget(conversation string, id []byte) {
	for _, found := range w.Find(conversation, id) {
		t := w.thread(conversation)
		if rec := w.record(t, found.Position); rec != nil { // an earlier turn may have passed it a mark
			w.remove(t, rec)
			w.saveThread(t)
		}
	}
}

// ClearAll is Clear for every conversation.
func (w *Writer) ClearAll() {
	if w.view.used {
		w.log.head = &storepb.HistoryHead{Epoch: w.log.head.GetEpoch() + 1}
		w.startPurge(w.view.keys.all())
		w.view.keys, w.view.used = keys(w.log.head.GetEpoch()), false
	}
}

func (w *Writer) startPurge(prefix []byte) {
	w.write(purgeRow, prefix, []byte{})
	w.changeHead().Purging = true
}

// Retime replaces the Item.Timer of the messages after a position. It looks at as many as a page does.
func (w *Writer) Retime(conversation string, after uint64, end func(*storepb.Message) uint64) {
	var later []*Record
	t := w.thread(conversation)
	w.forward(t, after, pageBudget(), func(rec *Record) bool {
		later = append(later, rec)
		return true
	})
	later = slices.DeleteFunc(later, func(rec *Record) bool { return !rec.setTimer(end(rec.Message())) })
	for _, rec := range later {
		w.save(t, rec)
	}
	if len(later) > 0 {
		w.saveThread(t)
	}
}

// Expire deletes a bounded part of what was cleared, has expired or is older than the retention.
// Log.Deadline and Log.Oldest tell whether more is left. It reads nothing if nothing is due.
func (w *Writer) Expire() {
	if w.log.head.GetPurging() {
		w.purge()
	}
	for left := limits.HistoryExpireRecords; left > 0 && reached(w.log.head.GetDue(), w.expiry); left-- {
		w.expireNext()
	}
	for left := limits.HistoryExpireRecords; left > 0 && reached(w.log.Oldest(), w.view.cutoff); left-- {
		key, name := w.first(dataRow, w.view.keys.ages(), with(nil, w.log.Oldest()))
		if w.changeHead().Oldest = number(key, 0); reached(w.log.Oldest(), w.view.cutoff) {
			left -= w.trim(w.thread(string(name)), left, func(rec *Record) bool { return rec.millis() <= w.view.cutoff })
		}
	}
}

func reached(at, now uint64) bool { return at != 0 && at <= now }

// purge continues after the last deleted key, because a scan pays for the deleted rows in its way.
func (w *Writer) purge() {
	prefix, from := w.first(purgeRow, nil, nil)
	if prefix == nil { // a read has failed
		return
	}
	var gone [][]byte
	var next []byte
	size := 0
	w.scan(dataRow, prefix, from, func(rest, value []byte) bool {
		if len(gone) == limits.HistoryPurgeRows || size > limits.HistoryScanSize {
			next = slices.Clone(rest)
			return false
		}
		gone, size = append(gone, slices.Concat(prefix, rest)), size+len(value)
		return true
	})
	for _, key := range gone {
		w.write(dataRow, key, nil)
	}
	w.write(purgeRow, prefix, next)
	prefix, _ = w.first(purgeRow, nil, nil)
	w.changeHead().Purging = prefix != nil
}

// expireNext handles the record that is due first.
func (w *Writer) expireNext() {
	key, name := w.first(dataRow, w.view.keys.dues(), with(nil, w.log.head.GetDue()))
	if w.changeHead().Due = number(key, 0); !reached(number(key, 0), w.expiry) {
		return
	}
	t := w.thread(string(name))
	switch rec := w.record(t, number(key, 2)); {
	case rec == nil || t.GetNumber() != number(key, 1): // cleared
		w.write(dataRow, append(w.view.keys.dues(), key...), nil)
		return
	case rec.outlives(w.expiry):
		w.save(t, rec)
	default:
		w.remove(t, rec)
	}
	w.saveThread(t)
}

// trim deletes a thread's oldest records while they match, and returns their number.
func (w *Writer) trim(t *thread, most int, match func(*Record) bool) (n int) {
	for rec := w.record(t, t.GetFirst()); rec != nil && n < most && match(rec); n++ {
		rec = w.remove(t, rec)
	}
	if n > 0 {
		w.saveThread(t)
	}
	return n
}

// remove deletes a record. If that was the oldest, it returns the next one.
func (w *Writer) remove(t *thread, rec *Record) (next *Record) {
	k, oldest := w.view.keys, rec.Position == t.GetFirst()
	w.write(dataRow, with(k.records(t.GetNumber()), rec.Position), nil)
	w.account(t, rec, 0, 0)
	if m := rec.Message(); m != nil {
		key := k.id(t.GetNumber(), rec.GetCopy(), m.GetId())
		var others []byte
		for position := range slices.Chunk(w.get(key), 8) {
			if number(position, 0) != rec.Position {
				others = append(others, position...)
			}
		}
		w.write(dataRow, key, others)
	}
	if rec.GetMarked() {
		w.write(dataRow, with(k.marks(t.GetNumber()), ^rec.Position), nil)
	}
	if !oldest && !rec.GetMarked() {
		return nil
	}
	key, value := w.first(dataRow, k.records(t.GetNumber()), with(nil, rec.Position+1))
	switch next = w.decode(t, number(key, 0), value); {
	case next == nil:
		t.Accepted.Unmarked, t.Copied.Unmarked = markWeight, markWeight // the mark passes to the next to come
	case oldest:
		t.First, t.Oldest = next.Position, next.millis()
	case !next.GetMarked():
		w.mark(t, next)
		w.save(t, next)
	}
	return next
}
