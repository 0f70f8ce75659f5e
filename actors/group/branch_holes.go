package group

import (
	"cmp"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// holes deletes the entries of a branch that no member needs, but that follow ones which a former
// member has not acked. Trimming the head would keep a disappearing message there until it expires.
// The map has the last order deleted in each hole, by the order before that hole.
type holes map[uint64]uint64

// trim reports whether more is left to delete. It does nothing in a group that never had a timer.
func (h *holes) trim(o *output, b *branch) (more bool) {
	if !b.log.expiry.row.GetTimed() {
		return false
	}
	gone, budget := &storepb.Progress{Head: b.log.head}, Budget{Entries: trimBatch, Bytes: passBytes}
	was, needed := *h, neededOrders(b)
	*h = holes{}
	after := needed[0].last
	for _, next := range needed[1:] {
		if done := max(after, was[after]); after+1 < next.first {
			o.out.Err = cmp.Or(o.out.Err, readRange(o.ctx.Rows, done, next.first-1, func(e *storepb.Entry) error {
				if more = budget.spent(); more {
					return actor.SkipRest
				}
				budget.Entries, budget.Bytes = budget.Entries-1, budget.Bytes-e.SizeVT()
				gone.Deleted, done = append(gone.Deleted, e.GetSeq()), e.GetSeq()
				return nil
			}))
			(*h)[after] = done
		}
		after = max(after, next.last)
	}
	if len(gone.GetDeleted()) > 0 {
		o.mutate(&storepb.Mutation{Op: &storepb.Mutation_Progress{Progress: gone}})
	}
	return more
}

type orders struct{ first, last uint64 }

// neededOrders lists what the members still wait for, by first order. It ends with the order after the log.
func neededOrders(b *branch) []orders {
	list := []orders{{b.log.last + 1, b.log.last + 1}}
	for _, m := range b.members {
		list = m.appendNeeded(list, &b.log)
	}
	slices.SortFunc(list, func(x, y orders) int { return cmp.Compare(x.first, y.first) })
	return list
}

// appendNeeded appends the orders that one member has not acked.
func (m *branchMember) appendNeeded(list []orders, l *log) []orders {
	for _, span := range m.row.GetSpans() {
		first, last := max(span.GetFirst(), m.progress.GetDone()+1, l.head), cmp.Or(span.GetLast(), l.last)
		if first <= last {
			list = append(list, orders{first, last})
		}
	}
	return list
}
