package history

import (
	"cmp"
	"math"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// View reads a history in a query, and shares nothing with its Log. It hides what has expired.
type View struct {
	// First and Last bound the positions that are shown, and are included. 0 is no bound.
	First, Last uint64
	// Hidden are positions that are not shown, ascending.
	Hidden []uint64

	owner       string
	keys        keys
	used        bool
	now, cutoff uint64
}

// View returns the history of an actor as of a step.
func (l *Log) View(owner string, ctx *actor.Context) View {
	return View{
		owner: owner, keys: keys(l.head.GetEpoch()), used: l.head.GetLastThread() != 0,
		now: ctx.Now, cutoff: ctx.History.Cutoff(ctx.Expiry),
	}
}

func (v View) last() uint64 { return cmp.Or(v.Last, math.MaxUint64) }

// shows also drops the record's expired controls.
func (v View) shows(rec *Record) bool {
	_, hidden := slices.BinarySearch(v.Hidden, rec.Position)
	return !hidden && !rec.GetAwaited() && rec.Position >= v.First && rec.Position <= v.last() && rec.millis() > v.cutoff && rec.outlives(v.now)
}

// Find returns the messages with an id, oldest first, and deleted ones too. Senders choose the ids,
// so there may be several.
func (v View) Find(rows actor.Rows, conversation string, id []byte) ([]*Record, error) {
	r := reader{view: v, rows: rows}
	list := r.find(r.thread(conversation), id)
	return list, r.err
}

// TimeOf returns the time of an author's first message with an id, or 0.
func (v View) TimeOf(rows actor.Rows, conversation, author string, id []byte) (uint64, error) {
	records, err := v.Find(rows, conversation, id)
	for _, rec := range records {
		if rec.Message().GetFrom() == author {
			return rec.Time(), err
		}
	}
	return 0, err
}

func (r *reader) find(t *thread, id []byte) []*Record {
	return slices.DeleteFunc(r.allWithID(t, id), func(rec *Record) bool { return !r.view.shows(rec) })
}

// Prefetch reads what Writer.Append will read for a message that is not of kind CONTROL.
func (v View) Prefetch(rows actor.Rows, conversation string, copied bool, id []byte) error {
	r := reader{view: v, rows: rows}
	r.withID(r.thread(conversation), copied, id)
	return r.err
}

// Latest returns a conversation's newest message that is neither deleted nor of kind CONTROL, with
// its edit applied. It returns nil if there is none within about a full page.
func (v View) Latest(rows actor.Rows, conversation string) (*storepb.Entry, error) {
	r := reader{view: v, rows: rows}
	t := r.thread(conversation)
	if t.GetNumber() == 0 {
		return nil, r.err
	}
	var latest *storepb.Entry
	passes := func(rec *Record) bool {
		if m := rec.Message(); m != nil && !isControl(m) {
			latest = rec.Current()
		}
		return latest == nil
	}
	if rec := r.record(t, t.newest()); rec == nil || !v.shows(rec) || passes(rec) {
		r.backward(t, 0, &budget{Rows: limits.PageEntries, Bytes: limits.PageBytes}, passes)
	}
	return latest, r.err
}

// Received returns the orders, from first on, of the messages from a direct chat's peer that any
// device can show. It looks at about a full page.
func (v View) Received(rows actor.Rows, peer string, first uint64) (orders []uint64, err error) {
	r := reader{view: v, rows: rows}
	t := r.thread(peer)
	if t.GetNumber() == 0 {
		return nil, r.err
	}
	r.backward(t, 0, &budget{Rows: limits.PageEntries, Bytes: limits.PageBytes}, func(rec *Record) bool {
		m := rec.Message()
		switch {
		case rec.GetCopy():
		case m.GetOrder() < first:
			return false
		case !rec.GetDeleted() && !isControl(m) && len(m.GetPayloads()) == 0:
			orders = append(orders, m.GetOrder())
		}
		return true
	})
	return orders, r.err
}

// Conversation is one that has records, which may all be hidden.
type Conversation struct {
	Name string
	// Newest is at least the position of each of them.
	Newest uint64
}

// Conversations lists up to limit conversations by name, after the given one.
func (v View) Conversations(rows actor.Rows, after string, limit int) ([]Conversation, error) {
	r := reader{view: v, rows: rows}
	var list []Conversation
	r.scan(dataRow, v.keys.conversation(""), []byte(after+"\x00"), func(name, value []byte) bool {
		var t thread
		ok := r.ok(t.UnmarshalVT(value))
		list = append(list, Conversation{string(name), t.newest()})
		return ok && len(list) < limit
	})
	return list, r.err
}

// Reaches reports whether a conversation's oldest record is shown, and lies at or before a position.
func (v View) Reaches(rows actor.Rows, conversation string, position uint64) (bool, error) {
	r := reader{view: v, rows: rows}
	t := r.thread(conversation)
	first := r.record(t, t.GetFirst())
	return first != nil && v.shows(first) && first.Position <= position, r.err
}

// Before visits a bounded number of the entries before a position, newest first. It returns the position that continues, or 0.
func (v View) Before(rows actor.Rows, conversation string, position uint64, visit func(*storepb.Entry)) (next uint64, err error) {
	r := reader{view: v, rows: rows}
	next = r.backward(r.thread(conversation), position, &budget{Rows: limits.LogScanEntries, Bytes: limits.LogScanBytes}, func(rec *Record) bool {
		visit(rec.GetEntry())
		return true
	})
	return next, r.err
}

// budget is what scans may still read, hidden records included. Each takes at least one record.
type budget struct{ Rows, Bytes int }

func (r *reader) visit(rec *Record, b *budget, fn func(*Record) bool) (more bool) {
	b.Rows, b.Bytes = b.Rows-1, b.Bytes-rec.size
	return (!r.view.shows(rec) || fn(rec)) && b.Rows > 0 && b.Bytes > 0
}

// between calls fn for the rows of the records from first to last.
func (r *reader) between(t *thread, first, last uint64, fn func(position uint64, value []byte) bool) {
	if t.GetNumber() != 0 && first <= last {
		r.scan(dataRow, r.view.keys.records(t.GetNumber()), with(nil, first), func(key, value []byte) bool {
			position := number(key, 0)
			return position <= last && fn(position, value) && position < last
		})
	}
}

// forward calls fn for the records after the position from, or for all if that is 0, until fn returns
// false or the budget is spent. It returns the from that continues, or 0 at the end. fn must not read rows.
func (r *reader) forward(t *thread, from uint64, b *budget, fn func(*Record) bool) (next uint64) {
	r.between(t, max(from, from+1, t.GetFirst(), r.view.First), min(t.newest(), r.view.last()), func(position uint64, value []byte) bool {
		if rec := r.decode(t, position, value); rec == nil || !r.visit(rec, b, fn) {
			next = position
		}
		return next == 0
	})
	return next
}

// backward is forward for the records before from, newest first.
func (r *reader) backward(t *thread, from uint64, b *budget, fn func(*Record) bool) (next uint64) {
	type row struct {
		position uint64
		value    []byte
	}
	var run []row
	lowest := max(1, t.GetFirst(), r.view.First)
	for last := min(from-1, t.newest(), r.view.last()); last >= lowest; { // from-1 wraps for 0
		first := lowest
		if mark, _ := r.first(dataRow, r.view.keys.marks(t.GetNumber()), with(nil, ^last)); mark != nil {
			first = max(first, ^number(mark, 0))
		}
		r.between(t, first, last, func(position uint64, value []byte) bool {
			run = append(run, row{position, slices.Clone(value)})
			return true
		})
		for _, x := range slices.Backward(run) {
			switch rec := r.decode(t, x.position, x.value); {
			case rec == nil || rec.millis() <= r.view.cutoff:
				return 0
			case !r.visit(rec, b, fn):
				return x.position
			}
		}
		run, last = run[:0], first-1
	}
	return 0
}
