package history

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Marks bound what a backward scan reads at once. The records between two marks weigh about
// markWeight: each weighs 1, and 1 more for each markBytes.
const (
	markWeight = 32
	markBytes  = 4 << 10
)

// Item is what Append takes.
type Item struct {
	Position uint64
	// Entry has a message, a post or a group's event. Its Expires is the message's own end, or 0.
	Entry *storepb.Entry
	// Copy marks a user's own message, which another actor has accepted.
	Copy bool
	// Timer is when a timer that Retime may change ends the message, or 0.
	Timer uint64
}

// Append keeps a message or an event, unless it is a resend. A CONTROL message goes to its target.
// Append does not change the item, and holds no reference to it.
func (w *Writer) Append(conversation string, item Item) {
	t := w.thread(conversation)
	rec := &Record{Position: item.Position}
	rec.Entry, rec.Copy = &storepb.Entry{Expires: item.Entry.GetExpires(), Body: item.Entry.GetBody()}, item.Copy
	rec.setTimer(item.Timer)
	m, size, written := rec.Message(), t.GetBytes(), len(w.out.Mutations)
	if !isControl(m) || len(m.GetReplyTo()) == 0 || !w.attach(t, rec) {
		w.add(t, rec)
	}
	if len(w.out.Mutations) == written {
		return
	}
	t.Answered = t.GetAnswered() || m.GetFrom() == w.view.owner && !isControl(m)
	largest := w.largest(t.GetAnswered())
	if w.saveThread(t); t.GetBytes() > size {
		w.displace(t, t.GetBytes()-size, largest)
	}
}

// attach gives a CONTROL message to its target. It returns false if the message needs a record of
// its own: a timer, or one of an unknown sort that no target has taken.
func (w *Writer) attach(t *thread, control *Record) bool {
	m := control.Message()
	content := contentOf(m)
	if content.GetTimer() != nil {
		return false
	}
	byAuthor := content.GetEdit() != nil || content.GetDelete() != nil
	targets := w.allWithID(t, m.GetReplyTo())
	// Only the owner's own message can still be on its way, and not behind another of its own.
	overtook := !control.GetCopy() && !byAuthor && len(targets) == 0 ||
		m.GetRemovedBy() != "" && m.GetFrom() == w.view.owner && !slices.ContainsFunc(targets, (*Record).GetCopy)
	if overtook && t.name != w.view.owner {
		awaited := &Record{Position: control.Position}
		awaited.Copy, awaited.Awaited = true, true
		awaited.Entry = &storepb.Entry{Body: &storepb.Entry_Message{Message: &storepb.Message{Id: m.GetReplyTo(), From: w.view.owner, Time: m.GetTime()}}}
		if awaited.apply(control.GetEntry(), content) {
			w.insert(t, awaited, t.side(control.GetCopy()), nil)
			return true
		}
	}
	for _, target := range targets {
		if spares(m, target, targets) {
			continue
		}
		taken := target.apply(control.GetEntry(), content)
		if taken {
			w.save(t, target)
			w.holdFiles(t, target, control.GetEntry())
		}
		if !byAuthor { // a later message with the same id does not get the first one's reactions
			return taken || target.GetDeleted() || content.GetReaction() != nil
		}
	}
	return byAuthor || content.GetReaction() != nil
}

// spares reports whether a group's removal leaves one of the records with its id alone. Two owners
// of a name may have used the id, and the removal lists the orders that its caller may remove.
func spares(removal *storepb.Message, rec *Record, sameID []*Record) bool {
	return len(removal.GetErases()) > 0 && !slices.ContainsFunc(sameID, func(listed *Record) bool {
		return slices.Contains(removal.GetErases(), listed.Position) && sameSender(listed.Message(), rec.Message())
	})
}

// add gives an entry a record.
func (w *Writer) add(t *thread, rec *Record) {
	var same []*Record
	if m := rec.Message(); m != nil {
		same = w.withID(t, rec.GetCopy(), m.GetId())
		if len(same) >= limits.HistorySameID || slices.ContainsFunc(same, func(r *Record) bool { return r.repeatedBy(m) }) {
			return
		}
	}
	if len(same) == 1 && same[0].GetAwaited() {
		rec.Entry = proto.CloneOf(rec.GetEntry()) // a deletion changes it
		for _, c := range same[0].GetControls() {
			rec.apply(c, contentOf(messageOf(c)))
		}
		rec.Replaced = same[0].GetReplaced()
		w.remove(t, same[0])
		same = nil
	}
	w.insert(t, rec, t.side(rec.GetCopy()), same)
}

// insert writes a new record, whose position is from side. same are the others with its id.
func (w *Writer) insert(t *thread, rec *Record, side *storepb.HistorySide, same []*Record) {
	if t.GetNumber() == 0 {
		w.changeHead().LastThread++
		t.Number, w.view.used = w.log.head.GetLastThread(), true
	}
	for rec.Position <= side.GetLast() && w.record(t, rec.Position) != nil { // a restored peer may give a time again
		rec.Position += 2
	}
	if rec.Position < t.newest() {
		t.Lag = max(t.GetLag(), t.newest()-rec.Position)
	}
	side.Last = max(side.GetLast(), rec.Position)
	if t.GetBytes() == 0 || rec.Position < t.GetFirst() {
		t.First, t.Oldest = rec.Position, rec.millis()
	}
	if side.GetUnmarked() >= markWeight {
		side.Unmarked = 0
		w.mark(t, rec)
	}
	w.save(t, rec)
	if !rec.GetDeleted() {
		w.holdFiles(t, rec, rec.GetEntry())
	}
	w.holdFiles(t, rec, rec.GetControls()...)
	side.Unmarked += uint64(1 + rec.size/markBytes)
	if m := rec.Message(); m != nil {
		var positions []byte
		for _, r := range same {
			positions = with(positions, r.Position)
		}
		w.write(dataRow, w.view.keys.id(t.GetNumber(), rec.GetCopy(), m.GetId()), with(positions, rec.Position))
		ids := t.side(rec.GetCopy())
		ids.HighestId = max(ids.GetHighestId(), number(m.GetId(), 0))
	}
}

func (w *Writer) mark(t *thread, rec *Record) {
	rec.Marked = true
	w.write(dataRow, with(w.view.keys.marks(t.GetNumber()), ^rec.Position), []byte{})
}

// save writes a new or changed record.
func (w *Writer) save(t *thread, rec *Record) {
	entry := rec.GetEntry()
	if m := entry.GetMessage(); m != nil {
		short := &storepb.Message{
			Id: m.GetId(), Device: m.GetDevice(), Generation: m.GetGeneration(), Order: m.GetOrder(), Time: m.GetTime(), Kind: m.GetKind(),
			ReplyTo: m.GetReplyTo(), Payload: m.GetPayload(), Payloads: m.GetPayloads(), Media: m.GetMedia(), Mentions: m.GetMentions(),
		}
		if m.GetFrom() != w.impliedSender(t, rec.GetCopy()) {
			short.From = m.GetFrom()
		}
		rec.Entry = &storepb.Entry{Expires: entry.GetExpires(), Body: &storepb.Entry_Message{Message: short}}
	}
	value := encode(rec)
	rec.Entry = entry
	w.write(dataRow, with(w.view.keys.records(t.GetNumber()), rec.Position), value)
	w.account(t, rec, len(value)+recordOverhead, rec.firstExpiry())
}

// account notes a record's new size and first expiry.
func (w *Writer) account(t *thread, rec *Record, size int, due uint64) {
	t.Bytes, rec.size = t.GetBytes()+uint64(size)-uint64(rec.size), size
	if due == rec.due {
		return
	}
	if rec.due != 0 {
		w.write(dataRow, with(w.view.keys.dues(), rec.due, t.GetNumber(), rec.Position), nil)
	}
	if rec.due = due; due != 0 {
		w.write(dataRow, with(w.view.keys.dues(), due, t.GetNumber(), rec.Position), []byte(t.name))
	}
	if first := w.log.head.GetDue(); earliest(first, due) != first {
		w.changeHead().Due = due
	}
}

// saveThread writes a changed thread, or deletes an empty one. The caller must not save it again.
func (w *Writer) saveThread(t *thread) {
	var value []byte
	if t.GetBytes() == 0 {
		t.Oldest = 0
	} else {
		value = encode(t)
	}
	w.write(dataRow, w.view.keys.conversation(t.name), value)
	w.count(t)
	if t.GetOldest() == t.stored.oldest {
		return
	}
	if t.stored.oldest != 0 {
		w.write(dataRow, with(w.view.keys.ages(), t.stored.oldest, t.GetNumber()), nil)
	}
	if t.GetOldest() != 0 {
		w.write(dataRow, with(w.view.keys.ages(), t.GetOldest(), t.GetNumber()), []byte(t.name))
	}
	if oldest := w.log.Oldest(); earliest(oldest, t.GetOldest()) != oldest {
		w.changeHead().Oldest = t.GetOldest()
	}
}
