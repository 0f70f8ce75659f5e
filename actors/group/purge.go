package group

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// sentQuery answers ListSent. It reads the log and then the history, both backwards. So when the purge
// meets a message, it has seen everyone leave who needs a notice of its own.
type sentQuery struct {
	ask   *nodepb.Ask
	group string
	view  history.View
	log   grouplog.Stored

	encrypted bool
}

// Run implements actor.Query.
func (q sentQuery) Run(rows actor.Rows) (proto.Message, error) {
	m, list, passed := q.ask.GetListSent(), &nodepb.SentList{Last: q.log.Last}, &nodepb.FoundMessage{}
	var next uint64
	var err error
	switch m.GetPart() {
	case nodepb.ListSent_WAITING:
		next, err = q.log.Search(rows, cmp.Or(m.GetFrom(), q.log.Last), func() uint64 { return 0 }, func(e *storepb.Entry) {
			noteChange(passed, e)
			noteShards(passed, e)
			if found := dedup.Purged(m.GetScope(), grouplog.MessageOf(e)); found != nil {
				list.Messages = append(list.Messages, found)
			}
		})
		list.Next = &nodepb.ListSent{Part: nodepb.ListSent_HISTORY}
	case nodepb.ListSent_HISTORY:
		next, err = q.view.Older(rows, q.group, m.GetFrom(), func(r *history.Record) bool {
			noteChange(passed, r.GetEntry())
			list.Messages = append(list.Messages, r.Purged(m.GetScope())...)
			return len(list.GetMessages()) < limits.PageEntries
		})
		list.Next = &nodepb.ListSent{Part: nodepb.ListSent_RECENT_IDS}
	default:
		list.Messages, err = q.expired(rows, m.GetScope())
	}

	if next != 0 {
		list.Next = &nodepb.ListSent{Part: m.GetPart(), From: next}
	}
	list.Changes, list.Shards = passed.GetChanges(), passed.GetShards()
	return &nodepb.Answer{Request: q.ask.GetRequest(), Body: &nodepb.Answer_SentList{SentList: list}}, err
}

// expired lists the author's last messages that have left the log and the history, and that devices may still have.
func (q sentQuery) expired(rows actor.Rows, scope *storepb.PurgeScope) (list []*nodepb.FoundMessage, err error) {
	sends, err := dedup.RecentSends(rows, scope)
	if err != nil || len(sends) == 0 {
		return nil, err
	}
	first := slices.MinFunc(sends, func(a, b dedup.Result) int { return cmp.Compare(a.Order, b.Order) }).Order
	handled := map[uint64]bool{refusedOrder: true}
	_, err = q.log.Search(rows, q.log.Last, func() uint64 { return first }, func(e *storepb.Entry) {
		handled[e.GetSeq()] = true
		for _, order := range grouplog.MessageOf(e).GetErases() {
			handled[order] = true
		}
	})

	for _, r := range sends {
		if handled[r.Order] || err != nil {
			continue
		}
		var kept []*history.Record
		if kept, err = q.view.Find(rows, q.group, r.ID[:]); len(kept) == 0 {
			list = append(list, &nodepb.FoundMessage{Id: r.ID[:], Author: scope.GetAuthor(), Order: r.Order, Time: r.Time, Encrypted: q.encrypted})
		}
	}
	return list, err
}
