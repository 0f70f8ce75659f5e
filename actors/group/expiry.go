package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	// spanOrders is the length of a span, until there are more than keptSpansDue and neighbours merge.
	spanOrders   = 64
	keptSpansDue = 128
	// expiryStep is how much later than its time an entry may be deleted, so that many share a pass.
	expiryStep = 5 * time.Minute
	// levelWait is how often a log without the row looks whether the feature level allows it.
	levelWait = time.Hour
	// passBytes bounds what one pass reads.
	passBytes = 4 * limits.PageBytes
)

type dueSpan = storepb.LogExpiryRow_Span

// expiry deletes the short-lived entries of a log, which trimming would keep until all earlier ones
// have expired. One row lists the spans of orders that have such entries. A pass reads a span that
// is due, and replaces it by spans of what stays. The last span may be open, so that most messages
// write nothing.
//
// A log that began below feature level Recovery gets its row later, as one open span.
type expiry struct {
	row     *storepb.LogExpiryRow // nil if none is stored
	beginAt uint64                // when to make the row

	// What preparePass has read for the next pass: a span, up to an order.
	span    *dueSpan
	upTo    uint64
	entries []lifetime
	more    bool // the limits of a pass ended the read
}

// lifetime has an entry's times, in Unix milliseconds.
type lifetime struct{ order, from, to uint64 }

func lifetimeOf(e *storepb.Entry) lifetime {
	from := max(e.GetMessage().GetTime(), e.GetPost().GetTime(), e.GetGroupEvent().GetTime()) >> 16
	return lifetime{e.GetSeq(), min(from, e.GetExpires()), e.GetExpires()}
}

func (l lifetime) deleteAt() uint64 { return l.to + millis(trimMargin) }

// short reports whether an entry may expire well before an earlier one. It raises longest.
func (x *expiry) short(l lifetime) bool {
	x.row.Longest = max(x.row.GetLongest(), l.to-l.from)
	return l.to-l.from+millis(time.Minute) < x.row.GetLongest()
}

// added makes the open span cover a new entry, if that is short-lived.
func (x *expiry) added(o *output, l lifetime) {
	if x.row == nil {
		return
	}
	spans, longest := x.row.GetSpans(), x.row.GetLongest()
	switch n := len(spans) - 1; {
	case !x.short(l):
		if x.row.GetLongest() == longest {
			return
		}
	case n < 0 || spans[n].GetLast() != 0:
		x.row.Spans = append(x.row.Spans, &dueSpan{First: l.order, Due: l.deleteAt()})
	case l.deleteAt() < spans[n].GetDue():
		spans[n].Due = l.deleteAt()
	default:
		return
	}
	o.put(expiryRow, "", x.row)
}

func (x *expiry) deadline() (at uint64) {
	if x.row == nil {
		return x.beginAt
	}
	for _, s := range x.row.GetSpans() {
		at = earliest(at, s.GetDue())
	}
	return at
}

// preparePass reads the first span that is due by a time.
func (x *expiry) preparePass(rows actor.Rows, head, now uint64) error {
	x.span, x.entries, x.more = nil, nil, false
	i := slices.IndexFunc(x.row.GetSpans(), func(s *dueSpan) bool { return s.GetDue() <= now })
	if i < 0 {
		return nil
	}
	stored, err := get[storepb.MailboxRow](rows, mailbox.Mailbox, nil) // the store may lack the newest entries
	if err != nil {
		return err
	}
	x.span = x.row.GetSpans()[i]
	x.upTo = min(cmp.Or(x.span.GetLast(), stored.GetLastSeq()), stored.GetLastSeq())
	size := 0
	return readRange(rows, max(x.span.GetFirst(), head)-1, x.upTo, func(e *storepb.Entry) error {
		x.entries, size = append(x.entries, lifetimeOf(e)), size+e.SizeVT()
		if x.more = len(x.entries) == trimBatch || size >= passBytes; x.more {
			x.upTo = e.GetSeq()
			return actor.SkipRest
		}
		return nil
	})
}

// begin makes the row, if that is due.
func (x *expiry) begin(o *output, head uint64) {
	switch {
	case x.row != nil || x.beginAt == 0 || x.beginAt > o.ctx.Now:
	case o.ctx.Level < feature.Recovery:
		x.beginAt = o.ctx.Now + millis(levelWait)
	default:
		x.row = &storepb.LogExpiryRow{Spans: []*dueSpan{{First: head, Due: atOnce}}}
		o.put(expiryRow, "", x.row)
	}
}

// pass deletes the expired entries that preparePass has read, up to the order limit.
func (x *expiry) pass(o *output, head, last, limit uint64) {
	if x.span == nil {
		return
	}
	var spans []*dueSpan
	gone, soonest := &storepb.Progress{Head: head}, o.ctx.Expiry+millis(expiryStep)
	for _, l := range x.entries {
		switch n, due := len(spans)-1, max(l.deleteAt(), soonest); {
		case !x.short(l):
		case l.deleteAt() <= o.ctx.Expiry && l.order <= limit:
			gone.Deleted = append(gone.Deleted, l.order)
		case n >= 0 && l.order < spans[n].GetFirst()+spanOrders:
			spans[n].Last, spans[n].Due = l.order, min(spans[n].GetDue(), due)
		default:
			spans = append(spans, &dueSpan{First: l.order, Last: l.order, Due: due})
		}
	}
	if rest := x.span; x.upTo < cmp.Or(rest.GetLast(), last) {
		if rest.First = max(rest.GetFirst(), x.upTo+1); !x.more {
			rest.Due = soonest
		}
		spans = append(spans, rest)
	}
	if len(gone.Deleted) > 0 {
		o.mutate(&storepb.Mutation{Op: &storepb.Mutation_Progress{Progress: gone}})
	}
	i := slices.Index(x.row.GetSpans(), x.span)
	x.row.Spans = mergeSpans(slices.Replace(x.row.GetSpans(), i, i+1, spans...), o.ctx.Expiry)
	o.put(expiryRow, "", x.row)
	x.span, x.entries = nil, nil
}

// mergeSpans joins the closest neighbours while there are too many. It leaves out those that are
// due, or a pass could undo its own progress.
func mergeSpans(spans []*dueSpan, now uint64) []*dueSpan {
	length := func(i int) uint64 { return spans[i].GetLast() - spans[i-1].GetFirst() }
	for len(spans) > keptSpansDue {
		best := 0
		for i := 1; i < len(spans) && spans[i].GetLast() != 0; i++ {
			if min(spans[i-1].GetDue(), spans[i].GetDue()) > now && (best == 0 || length(i) < length(best)) {
				best = i
			}
		}
		if best == 0 {
			break
		}
		spans[best-1].Last, spans[best-1].Due = spans[best].GetLast(), min(spans[best-1].GetDue(), spans[best].GetDue())
		spans = slices.Delete(spans, best, best+1)
	}
	return spans
}
