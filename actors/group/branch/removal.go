package branch

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// EraseWaiting is the input that passes a nodepb.EraseWaiting to a branch.
type EraseWaiting struct{ Ask *nodepb.Ask }

// Traits implements actor.Input. If it is lost, the request times out.
func (EraseWaiting) Traits() nodepb.Traits { return nodepb.Traits{Brief: true} }

// eraseWaiting deletes a message of a deleted group, and its edits, from a bounded part of the log.
func (b *branch) eraseWaiting(o *core.Output, ask *nodepb.Ask) {
	q, found := ask.GetEraseWaiting(), &nodepb.FoundMessage{}
	var gone []uint64
	budget := grouplog.Budget{Entries: grouplog.TrimBatch, Bytes: limits.PageBytes}
	o.Fail(b.log.Read(o.Ctx.Rows, q.GetAfter(), func(e *storepb.Entry) error {
		if erases(q, e) {
			gone = append(gone, e.GetSeq())
			found.Author = cmp.Or(found.GetAuthor(), e.GetMessage().GetFrom())
			found.Order = cmp.Or(found.GetOrder(), e.GetSeq())
		}
		budget.Spend(e)
		if budget.Spent() {
			found.Next = e.GetSeq()
			return actor.SkipRest
		}
		return nil
	}))

	b.log.Delete(o, gone)
	answer := &nodepb.Answer{Request: ask.GetRequest(), Body: &nodepb.Answer_FoundMessage{FoundMessage: found}}
	o.Effect(actor.ToConn{Msg: answer})
}

// erases reports whether an entry is the message that q names, or may be an edit of it. A message
// marked OlderChange does not name its target, so q gives the orders in which the author's are erased.
func erases(q *nodepb.EraseWaiting, e *storepb.Entry) bool {
	m, older := e.GetMessage(), q.GetOlder()
	inRange := older.GetFirst() <= e.GetSeq() && e.GetSeq() <= older.GetLast()
	if m.GetOlderChange() && m.GetFrom() == q.GetAuthor() && inRange {
		return true
	}
	return bytes.Equal(dedup.Subject(m), q.GetId())
}

// tellFormer relays a removal to the former members in a branch's shard.
func tellFormer(o *core.Output, removal *storepb.Entry, shard uint32) {
	e := proto.CloneOf(removal)
	e.GetMessage().Former, e.GetMessage().Erases = nil, nil
	for _, f := range removal.GetMessage().GetFormer() {
		if who := f.GetMember(); who.GetShard() == shard {
			notice := &storepb.Step_FormerNotice{FormerNotice: &storepb.FormerNotice{To: f, Entry: e}}
			o.Effect(actor.Relay{Step: &storepb.Step{To: who.GetUser(), Body: notice}})
		}
	}
}

// Erased reports whether a branch has stored an entry and deleted it. One that is offered is not stored yet.
func Erased(rows actor.Rows, order uint64) (bool, error) {
	counters, err := grouplog.ReadCounters(rows)
	if err != nil || counters.GetLastSeq() < order {
		return false, err
	}
	_, stored, err := rows.Get(byte(mailbox.Entry), mailbox.U64(order))
	return !stored && err == nil, err
}

// SplitMissed divides Backlog.Missed into the orders that removals have erased, and the others.
// It reads a bounded part of the log for the removals, which follow their targets.
func SplitMissed(rows actor.Rows, missed []*storepb.Range) (removed, others []*storepb.Range, err error) {
	var orders []uint64
	budget := grouplog.Budget{Entries: limits.LogScanEntries, Bytes: limits.LogScanBytes}
	err = grouplog.ReadRange(rows, missed[0].GetLast(), math.MaxUint64, func(e *storepb.Entry) error {
		orders = append(orders, e.GetMessage().GetErases()...)
		if budget.Spend(e); budget.Spent() {
			return actor.SkipRest
		}
		return nil
	})

	slices.Sort(orders)
	removed, others = ranges.Split(missed, slices.Compact(orders))
	return removed, others, err
}
