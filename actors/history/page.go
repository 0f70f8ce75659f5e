package history

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// PageQuery answers a ReadHistory.
type PageQuery struct {
	Request uint64
	View    View
	Read    *nodepb.ReadHistory
}

// Run implements actor.Query.
func (q PageQuery) Run(rows actor.Rows) (proto.Message, error) {
	page, err := q.View.Page(rows, q.Read)
	if page == nil {
		f := fault.New(fault.NotFound, "", "around: the history of this conversation has no such message")
		return &nodepb.Answer{Request: q.Request, Body: &nodepb.Answer_Fault{Fault: f}}, err
	}
	return &nodepb.Answer{Request: q.Request, Body: &nodepb.Answer_HistoryPage{HistoryPage: page}}, err
}

// LatestQuery answers ReadLatest.
type LatestQuery struct {
	Request       uint64
	View          View
	Conversations []string
}

// Run implements actor.Query.
func (q LatestQuery) Run(rows actor.Rows) (proto.Message, error) {
	page := &nodepb.HistoryPage{}
	for i, size := 0, 0; i < len(q.Conversations) && size < limits.PageBytes; i++ {
		e, err := q.View.Latest(rows, q.Conversations[i])
		if err != nil {
			return nil, err
		}
		page.Entries, size = append(page.Entries, cmp.Or(e, &storepb.Entry{})), size+e.SizeVT()
	}
	return &nodepb.Answer{Request: q.Request, Body: &nodepb.Answer_HistoryPage{HistoryPage: page}}, nil
}

// Page reads a page. It returns nil if there is no message with the id in Around.
func (v View) Page(rows actor.Rows, m *nodepb.ReadHistory) (*nodepb.HistoryPage, error) {
	r := reader{view: v, rows: rows}
	t, limit := r.thread(m.GetConversation()), int(min(cmp.Or(m.GetLimit(), limits.HistoryPage), limits.PageEntries))
	if m.GetSearch() != nil {
		page := &nodepb.HistoryPage{Found: r.search(t, m)}
		return page, r.err
	}
	// The page grows both ways from a cursor. A half without space only finds out whether more follows.
	at := &nodepb.HistoryCursor{Position: t.newest() + 1, Copied: t.GetCopied().GetLast()}
	var older, newer half
	switch {
	case m.GetAfter() != nil:
		at, newer.space = m.GetAfter(), limit
	case len(m.GetAround()) > 0:
		found := r.find(t, m.GetAround())
		if len(found) == 0 {
			return nil, r.err
		}
		at.Position, older.space, newer.space = found[0].Position, limit/2, limit-limit/2
	default:
		at.Position, older.space = cmp.Or(m.GetBefore().GetPosition(), at.GetPosition()), limit
	}
	page := &nodepb.HistoryPage{Before: r.readOlder(t, at, &older), After: r.readNewer(t, at, &newer)}
	slices.Reverse(older.records)
	for _, rec := range slices.Concat(older.records, newer.records) {
		page.Entries = append(page.Entries, rec.Frames()...)
	}
	return page, r.err
}

// half is the part of a page on one side of a cursor.
type half struct {
	records     []*Record
	space, size int
	full        bool // it has refused a record
}

func (h *half) take(rec *Record) bool {
	h.size += rec.size
	if h.full = len(h.records) == h.space || len(h.records) > 0 && h.size > limits.PageBytes; !h.full {
		h.records = append(h.records, rec)
	}
	return !h.full
}

func pageBudget() *budget {
	return &budget{Rows: limits.HistoryScanRows, Bytes: limits.HistoryScanSize}
}

func (r *reader) readOlder(t *thread, at *nodepb.HistoryCursor, h *half) *nodepb.HistoryCursor {
	next := r.backward(t, at.GetPosition(), pageBudget(), h.take)
	if next == 0 {
		return nil
	}
	if h.full {
		next = at.GetPosition()
		if n := len(h.records); n > 0 {
			next = h.records[n-1].Position
		}
	}
	return &nodepb.HistoryCursor{Position: next, Copied: t.GetCopied().GetLast()}
}

// readNewer begins with the copies that have arrived behind the cursor since it was made. Copies
// arrive in the order of their positions, and nothing else arrives late.
func (r *reader) readNewer(t *thread, at *nodepb.HistoryCursor, h *half) *nodepb.HistoryCursor {
	from, copied := at.GetPosition()-1, t.GetCopied().GetLast()
	if at.GetCopied() < min(from, copied) {
		from = max(at.GetCopied(), from-min(from, t.GetLag()+1))
	}
	next := r.forward(t, from, pageBudget(), func(rec *Record) bool {
		return rec.Position < at.GetPosition() && !rec.GetCopy() || h.take(rec)
	})
	if next == 0 {
		return nil
	}
	if !h.full {
		next++
	}
	if next < at.GetPosition() {
		return &nodepb.HistoryCursor{Position: at.GetPosition(), Copied: next - 1}
	}
	return &nodepb.HistoryCursor{Position: next, Copied: copied}
}
