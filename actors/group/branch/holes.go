package branch

import (
	"cmp"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// trimHoles deletes the entries that no member needs, but that follow ones which a former member has
// not acked. Trimming the head would keep a disappearing message there until it expires. So this does
// nothing in a group that never had a timer. It reports whether more is left to delete.
func (b *branch) trimHoles(o *core.Output) bool {
	if !b.log.Timed() {
		return false
	}

	var gone []uint64
	more := false
	budget := grouplog.StepBudget()
	deleteRange := func(after, last uint64) (done uint64) {
		done = after
		o.Fail(grouplog.ReadRange(o.Ctx.Rows, after, last, func(e *storepb.Entry) error {
			if more = budget.Spent(); more {
				return actor.SkipRest
			}
			budget.Spend(e)
			gone, done = append(gone, e.GetSeq()), e.GetSeq()
			return nil
		}))
		return done
	}

	was, needed := b.holes, b.neededOrders()
	b.holes = map[uint64]uint64{}
	after := needed[0].last
	for _, next := range needed[1:] {
		if isHole := after+1 < next.first; isHole {
			b.holes[after] = deleteRange(max(after, was[after]), next.first-1)
		}
		after = max(after, next.last)
	}
	b.log.Delete(o, gone)
	return more
}

type orders struct{ first, last uint64 }

// neededOrders lists what the members still wait for, by first order. It ends with the order after the log.
func (b *branch) neededOrders() []orders {
	list := []orders{{b.log.Last + 1, b.log.Last + 1}}
	for _, m := range b.members.All {
		list = m.appendNeeded(list, &b.log)
	}
	slices.SortFunc(list, func(x, y orders) int { return cmp.Compare(x.first, y.first) })
	return list
}

// appendNeeded appends the orders that one member has not acked.
func (m *member) appendNeeded(list []orders, l *grouplog.Log) []orders {
	for _, span := range m.row.GetSpans() {
		first, last := max(span.GetFirst(), m.progress.Done+1, l.Head), cmp.Or(span.GetLast(), l.Last)
		if first <= last {
			list = append(list, orders{first, last})
		}
	}
	return list
}
