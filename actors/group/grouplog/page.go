package grouplog

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A page parses payloads of parseBytes in all, each of which counts parseOverhead more. After that,
// or when it is full, it takes only deletions of up to deletionBytes.
const (
	parseBytes    = 4 << 20
	parseOverhead = 128
	deletionBytes = 128
)

// PageQuery answers ReadHistory from the log, while history is off.
type PageQuery struct {
	Request uint64
	Log     Stored
	Now     uint64
	Timers  []*storepb.GroupTimer
	Read    *nodepb.ReadHistory
}

// logHalf is the part of a page on one side of a cursor.
type logHalf struct {
	records           []*history.Record
	space, read, size int
	next              *nodepb.HistoryCursor
}

// Run implements actor.Query.
func (q PageQuery) Run(rows actor.Rows) (proto.Message, error) {
	// The older half ends before the order at, and the newer half begins with it.
	var older, newer logHalf
	var at uint64
	switch limit := int(q.Read.GetLimit()); {
	case q.Read.GetAfter() != nil:
		at, newer.space = q.Read.GetAfter().GetPosition(), limit
	case len(q.Read.GetAround()) > 0:
		var err error
		if at, err = q.orderOf(rows, q.Read.GetAround()); at == 0 || err != nil {
			f := fault.New(fault.NotFound, "", "around: there is no such message among the group's recent ones")
			return &nodepb.Answer{Request: q.Request, Body: &nodepb.Answer_Fault{Fault: f}}, err
		}
		older.space, newer.space = limit/2, limit-limit/2
	default:
		at, older.space = cmp.Or(q.Read.GetBefore().GetPosition(), q.Log.Last+1), limit
	}
	at = max(min(at, q.Log.Last+1), q.Log.First)

	err := errors.Join(q.readOlder(rows, at, &older), q.readNewer(rows, at, &newer))
	records := slices.Concat(older.records, newer.records)
	if len(records) > 0 && err == nil {
		err = q.applyControls(rows, records)
	}

	page := &nodepb.HistoryPage{Before: older.next, After: newer.next}
	for _, r := range records {
		page.Entries = append(page.Entries, r.Frames()...)
	}
	return &nodepb.Answer{Request: q.Request, Body: &nodepb.Answer_HistoryPage{HistoryPage: page}}, err
}

// orderOf finds a recent message that pages show. It returns 0 if there is none.
func (q PageQuery) orderOf(rows actor.Rows, id []byte) (order uint64, err error) {
	_, err = q.Log.Search(rows, q.Log.Last, func() uint64 { return order }, func(e *storepb.Entry) {
		if bytes.Equal(MessageOf(e).GetId(), id) && q.shows(e) {
			order = e.GetSeq()
		}
	})
	return order, err
}

func (q PageQuery) readNewer(rows actor.Rows, at uint64, h *logHalf) error {
	return ReadRange(rows, at-1, q.Log.Last, func(e *storepb.Entry) error {
		if !q.take(h, e, e.GetSeq()) {
			return actor.SkipRest
		}
		return nil
	})
}

func (q PageQuery) readOlder(rows actor.Rows, at uint64, h *logHalf) error {
	for order := q.Log.below(at); order >= q.Log.First; order = q.Log.below(order) {
		e, err := ReadEntry(rows, order)
		if err != nil {
			return err
		}
		if !q.take(h, e, order+1) {
			break
		}
	}
	slices.Reverse(h.records)
	return nil
}

// shows reports whether an entry has a place of its own in a page. A removal has, since its target is gone.
func (q PageQuery) shows(e *storepb.Entry) bool {
	m := MessageOf(e)
	if ShownUntil(q.Timers, e) <= q.Now || !history.Keeps(m.GetKind(), m.GetPush(), m.GetPayload(), false) {
		return false
	}
	return !HasTarget(m) || m.GetRemovedBy() != "" && !dedup.RemovesControl(m)
}

// take adds an entry, which may be nil, or else ends the half with a cursor.
func (q PageQuery) take(h *logHalf, e *storepb.Entry, cursor uint64) bool {
	shown := q.shows(e)
	full := len(h.records) == h.space
	readEnough := h.read == limits.HistoryScanRows || h.size > limits.PageBytes
	if shown && full || readEnough {
		h.next = &nodepb.HistoryCursor{Position: cursor}
		return false
	}

	h.read++
	h.size += e.SizeVT()
	if shown {
		r := &history.Record{Position: e.GetSeq()}
		r.Entry = &storepb.Entry{Body: e.GetBody()}
		h.records = append(h.records, r)
	}
	return true
}

// applyControls gives the records their edits, reactions and deletions, from a bounded part of what
// follows them.
func (q PageQuery) applyControls(rows actor.Rows, records []*history.Record) error {
	byID := map[string][]*history.Record{}
	for _, r := range records {
		id := string(r.Message().GetId())
		byID[id] = append(byID[id], r)
	}

	budget := Budget{Entries: limits.LogScanEntries, Bytes: limits.LogScanBytes}
	page := controls{space: limits.PageBytes}
	return ReadRange(rows, records[0].Position, q.Log.Last, func(e *storepb.Entry) error {
		if m := MessageOf(e); HasTarget(m) && !dedup.IsEncrypted(m) && ShownUntil(q.Timers, e) > q.Now {
			page.apply(e, byID[string(m.GetReplyTo())])
		}
		budget.Spend(e)
		if budget.Spent() {
			return actor.SkipRest
		}
		return nil
	})
}

// controls bounds what CONTROL messages add to a page, and what it parses of them.
type controls struct{ space, parsed int }

// apply applies an entry to its targets. An author's deletion applies even beyond the bounds, or the
// page would show what was deleted.
func (c *controls) apply(e *storepb.Entry, targets []*history.Record) {
	m := MessageOf(e)
	deletes := len(targets) > 0 && len(m.GetPayload()) <= deletionBytes && history.Deletes(m)
	for _, r := range targets {
		deletedByAuthor := deletes && m.GetFrom() == r.Message().GetFrom()
		withinBounds := c.space > 0 && c.parsed < parseBytes
		if r.GetDeleted() || !deletedByAuthor && !withinBounds {
			continue
		}

		c.parsed += parseCost(r, m)
		c.space += r.SizeVT()
		r.Apply(&storepb.Entry{Body: e.GetBody()})
		c.space -= r.SizeVT()
	}
}

// parseCost is what Record.Apply parses: the message, and the earlier ones of its sender and of the author.
func parseCost(r *history.Record, m *storepb.Message) int {
	cost := parseOverhead + len(m.GetPayload())
	for _, c := range r.GetControls() {
		if other := MessageOf(c); other.GetFrom() == m.GetFrom() || other.GetFrom() == r.Message().GetFrom() {
			cost += parseOverhead + len(other.GetPayload())
		}
	}
	return cost
}
