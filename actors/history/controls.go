package history

import (
	"bytes"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// No row leads from an author, or from the id of a CONTROL message, to a record. So a purge and the
// removal of a reaction read the conversation.

// Older visits a bounded number of the records before a position, newest first, or the newest if the position
// is 0. It returns the position that continues, or 0.
func (v View) Older(rows actor.Rows, conversation string, position uint64, visit func(*Record) (more bool)) (next uint64, err error) {
	r := reader{view: v, rows: rows}
	next = r.backward(r.thread(conversation), position, pageBudget(), visit)
	return next, r.err
}

// Older is View.Older within a step.
func (w *Writer) Older(conversation string, position uint64, visit func(*Record) (more bool)) (next uint64) {
	return w.backward(w.thread(conversation), position, pageBudget(), visit)
}

// Reactions returns the record's reactions that have an id.
func (r *Record) Reactions(id []byte) (list []*storepb.Message) {
	for _, c := range r.GetControls() {
		if m := messageOf(c); bytes.Equal(m.GetId(), id) && dedup.IsReaction(m) {
			list = append(list, m)
		}
	}
	return list
}

// HadControl reports whether the record is, has or has replaced an author's CONTROL message with an id.
func (r *Record) HadControl(author string, id []byte) bool {
	matches := func(e *storepb.Entry) bool {
		m := messageOf(e)
		return isControl(m) && m.GetFrom() == author && bytes.Equal(m.GetId(), id)
	}
	if slices.ContainsFunc(r.Frames(), matches) {
		return true
	}
	return len(r.GetReplaced()) > 0 && slices.Contains(r.GetReplaced(), fingerprint(&storepb.Message{From: author, Id: id}))
}

// Purged returns what a purge removes of the record: the message, or else some of its CONTROL messages.
func (r *Record) Purged(scope *storepb.PurgeScope) (list []*nodepb.FoundMessage) {
	if found := dedup.Purged(scope, r.Message()); found != nil && !r.GetDeleted() {
		if found.IsControl() {
			found.Target = found.GetId() // it has a record of its own
		}
		return append(list, found)
	}
	for _, c := range r.GetControls() {
		if found := dedup.Purged(scope, messageOf(c)); found != nil {
			list = append(list, found)
		}
	}
	return list
}

// RemoveControl deletes an author's CONTROL message, and leaves nothing in its place. It looks at
// the record of its target, and for a record of its own.
func (w *Writer) RemoveControl(conversation string, target []byte, author string, id []byte) {
	matches := func(e *storepb.Entry) bool {
		m := messageOf(e)
		return isControl(m) && m.GetFrom() == author && bytes.Equal(m.GetId(), id)
	}
	records := w.allWithID(w.thread(conversation), target)
	if !bytes.Equal(id, target) {
		records = append(records, w.allWithID(w.thread(conversation), id)...)
	}
	for _, found := range records {
		t := w.thread(conversation)
		rec := w.record(t, found.Position) // an earlier turn may have passed it a mark
		if rec == nil {
			continue
		}

		switch i := slices.IndexFunc(rec.GetControls(), matches); {
		case matches(rec.GetEntry()):
			w.remove(t, rec)
		case i >= 0:
			replaced := append(rec.GetReplaced(), fingerprint(messageOf(rec.GetControls()[i]))) // or a late resend would bring it back
			rec.Controls, rec.Replaced = slices.Delete(rec.GetControls(), i, i+1), replaced[max(0, len(replaced)-limits.HistoryControls):]
			w.save(t, rec)
		default:
			continue
		}
		w.saveThread(t)
	}
}
