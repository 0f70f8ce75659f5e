package group

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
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

// logPageQuery answers ReadHistory from the log, while history is off.
type logPageQuery struct {
	request uint64
	log     storedLog
	now     uint64
	timers  []*storepb.GroupTimer
	read    *nodepb.ReadHistory
}

// logHalf is the part of a page on one side of a cursor.
type logHalf struct {
	records           []*history.Record
	space, read, size int
	next              *nodepb.HistoryCursor
}

// Run implements actor.Query.
func (q logPageQuery) Run(rows actor.Rows) (proto.Message, error) {
	var older, newer logHalf
	var at uint64
	switch limit := int(q.read.GetLimit()); {
	case q.read.GetAfter() != nil:
		at, newer.space = q.read.GetAfter().GetPosition(), limit
	case len(q.read.GetAround()) > 0:
		_, err := q.log.search(rows, q.log.last, func() uint64 { return at }, func(e *storepb.Entry) {
			if bytes.Equal(messageOf(e).GetId(), q.read.GetAround()) && q.shows(e) {
				at = e.GetSeq()
			}
		})
		if at == 0 || err != nil {
			f := fault.New(fault.NotFound, "", "around: there is no such message among the group's recent ones")
			return &nodepb.Answer{Request: q.request, Body: &nodepb.Answer_Fault{Fault: f}}, err
		}
		older.space, newer.space = limit/2, limit-limit/2
	default:
		at, older.space = cmp.Or(q.read.GetBefore().GetPosition(), q.log.last+1), limit
	}
	at = max(min(at, q.log.last+1), q.log.first)
	err := errors.Join(q.readOlder(rows, at, &older), readRange(rows, at-1, q.log.last, func(e *storepb.Entry) error {
		if !q.take(&newer, e, e.GetSeq()) {
			return actor.SkipRest
		}
		return nil
	}))
	records, page := slices.Concat(older.records, newer.records), &nodepb.HistoryPage{Before: older.next, After: newer.next}
	if len(records) > 0 && err == nil {
		err = q.applyControls(rows, records)
	}
	for _, r := range records {
		page.Entries = append(page.Entries, r.Frames()...)
	}
	return &nodepb.Answer{Request: q.request, Body: &nodepb.Answer_HistoryPage{HistoryPage: page}}, err
}

func (q logPageQuery) readOlder(rows actor.Rows, at uint64, h *logHalf) error {
	for order := q.log.below(at); order >= q.log.first; order = q.log.below(order) {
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
func (q logPageQuery) shows(e *storepb.Entry) bool {
	m := messageOf(e)
	return shownUntil(q.timers, e) > q.now && history.Keeps(m.GetKind(), m.GetPush(), m.GetPayload(), false) &&
		(!isControl(m) || len(m.GetReplyTo()) == 0 || m.GetRemovedBy() != "")
}

// take adds an entry, which may be nil, or else ends the half with a cursor.
func (q logPageQuery) take(h *logHalf, e *storepb.Entry, cursor uint64) bool {
	shown := q.shows(e)
	if shown && len(h.records) == h.space || h.read == limits.HistoryScanRows || h.size > limits.PageBytes {
		h.next = &nodepb.HistoryCursor{Position: cursor}
		return false
	}
	if h.read, h.size = h.read+1, h.size+e.SizeVT(); shown {
		r := &history.Record{Position: e.GetSeq()}
		r.Entry = &storepb.Entry{Body: e.GetBody()}
		h.records = append(h.records, r)
	}
	return true
}

// applyControls gives the records their edits, reactions and deletions, from a bounded part of what follows them.
func (q logPageQuery) applyControls(rows actor.Rows, records []*history.Record) error {
	budget, space := Budget{Entries: limits.LogScanEntries, Bytes: limits.LogScanBytes}, limits.PageBytes
	parsed, byID := 0, map[string][]*history.Record{}
	for _, r := range records {
		id := string(r.Message().GetId())
		byID[id] = append(byID[id], r)
	}
	return readRange(rows, records[0].Position, q.log.last, func(e *storepb.Entry) error {
		if m := messageOf(e); isControl(m) && len(m.GetReplyTo()) > 0 && !dedup.IsEncrypted(m) && shownUntil(q.timers, e) > q.now {
			targets := byID[string(m.GetReplyTo())]
			deletes := len(targets) > 0 && len(m.GetPayload()) <= deletionBytes && history.Deletes(m)
			for _, r := range targets {
				if !r.GetDeleted() && (deletes && m.GetFrom() == r.Message().GetFrom() || space > 0 && parsed < parseBytes) {
					parsed += parseCost(r, m)
					space += r.SizeVT()
					r.Apply(&storepb.Entry{Body: e.GetBody()})
					space -= r.SizeVT()
				}
			}
		}
		if budget.Entries, budget.Bytes = budget.Entries-1, budget.Bytes-e.SizeVT(); budget.spent() {
			return actor.SkipRest
		}
		return nil
	})
}

// parseCost is what Record.Apply parses: the message, and the earlier ones of its sender and of the author.
func parseCost(r *history.Record, m *storepb.Message) int {
	cost := parseOverhead + len(m.GetPayload())
	for _, c := range r.GetControls() {
		if other := messageOf(c); other.GetFrom() == m.GetFrom() || other.GetFrom() == r.Message().GetFrom() {
			cost += parseOverhead + len(other.GetPayload())
		}
	}
	return cost
}
