package group

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// history answers with the log entries that a member may read: those from its joining on.
func (t *step) history(me *storepb.GroupMemberRow, request uint64, m *nodepb.GroupHistory) *nodepb.Fault {
	if m.GetAfter() > t.log.Last {
		return fault.New(fault.InvalidArgument, "", "after: it is beyond the last entry of the group")
	}

	after := max(m.GetAfter(), me.GetJoined()-1, t.log.Head-1)
	var timers []*storepb.GroupTimer
	if t.channel == nil { // a channel delivers from its log, so this page must have what its feed has
		after, timers = max(after, me.GetCleared()), slices.Clone(t.row.GetTimers())
	}

	t.output.Effect(actor.ReadRows{Query: historyQuery{
		request: request, after: after, upTo: t.log.Last, group: t.id, kept: t.kept.View(t.id, &t.output.Ctx),
		limit: min(int(m.GetLimit()), limits.PageEntries), now: t.output.Ctx.Tick(),
		hidden: me.GetHidden(), timers: timers,
	}})
	return nil
}

// historyQuery reads up to the order at which the membership was checked. A later entry
// of the same batch could follow the member's removal.
type historyQuery struct {
	request     uint64
	after, upTo uint64
	limit       int
	now         actor.Tick
	hidden      []uint64
	timers      []*storepb.GroupTimer
	group       string
	kept        history.View // shows the hidden messages too
}

// Run implements actor.Query.
func (q historyQuery) Run(rows actor.Rows) (proto.Message, error) {
	page := &nodepb.Page{After: q.after, UpTo: q.upTo} // the log may end in a gap
	count, size := 0, 0
	err := grouplog.ReadAfter(rows, q.after, func(e *storepb.Entry) error {
		size += e.SizeVT()
		full := count > 0 && (count >= q.limit || size > limits.PageBytes)
		if full || e.GetSeq() > q.upTo {
			page.UpTo = min(q.upTo, e.GetSeq()-1)
			return actor.SkipRest
		}
		count++
		if grouplog.Deliverable(q.timers, e, q.now) && !slices.Contains(q.hidden, e.GetSeq()) {
			page.Entries = append(page.Entries, &storepb.Entry{Body: e.GetBody()})
		}
		return nil
	})

	if err == nil && len(q.hidden) > 0 {
		page.Entries, err = q.withoutHiddenChanges(rows, page.GetEntries())
	}
	page.End = page.GetUpTo() == q.upTo
	return &nodepb.Answer{Request: q.request, Body: &nodepb.Answer_Page{Page: page}}, err
}

// withoutHiddenChanges drops the edits and reactions of hidden messages. A deletion stays,
// because a device may have its target.
func (q historyQuery) withoutHiddenChanges(rows actor.Rows, entries []*storepb.Entry) ([]*storepb.Entry, error) {
	shown := entries[:0]
	for _, e := range entries {
		if m := grouplog.MessageOf(e); grouplog.HasTarget(m) && m.GetRemovedBy() == "" {
			targets, err := q.kept.Find(rows, q.group, m.GetReplyTo())
			if err != nil {
				return nil, err
			}
			if len(targets) > 0 && slices.Contains(q.hidden, targets[0].Position) && !history.Deletes(m) {
				continue
			}
		}
		shown = append(shown, e)
	}
	return shown, nil
}
