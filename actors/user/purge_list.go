package user

import (
	"cmp"
	"slices"

	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// listSent answers with a bounded part of what a purge removes from one direct chat. This user is
// the recipient, or the author with its own copies.
func (f purges) listSent(ask *nodepb.Ask) {
	m, list := ask.GetListSent(), &nodepb.SentList{}
	var next uint64
	switch m.GetPart() {
	case nodepb.ListSent_WAITING:
		list.Messages, next = f.listWaiting(m)
	case nodepb.ListSent_HISTORY:
		list.Messages, next = f.listKept(m)
	default:
		list.Messages, next = f.listRecent(m)
	}

	if next != 0 {
		list.Next = &nodepb.ListSent{Part: m.GetPart(), From: next}
	} else if m.GetPart() < nodepb.ListSent_RECENT_IDS {
		list.Next = &nodepb.ListSent{Part: m.GetPart() + 1}
	}
	f.u.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_SentList{SentList: list}})
}

func (f purges) listWaiting(m *nodepb.ListSent) (list []*nodepb.FoundMessage, next uint64) {
	ix, read := &f.u.index, 0
	for _, it := range ix.items[ix.after(m.GetFrom()):] {
		if it.exempt || !it.isFrom(m.GetPeer(), m.GetScope().GetAuthor()) {
			continue
		}
		if found := dedup.Purged(m.GetScope(), ix.storedMessage(it.seq)); found != nil {
			list = append(list, found)
		}
		if read++; read == limits.PageEntries {
			return list, it.seq
		}
	}
	return list, 0
}

func (f purges) listKept(m *nodepb.ListSent) (list []*nodepb.FoundMessage, next uint64) {
	historyOf(f.u).change(func(w *history.Writer) {
		next = w.Older(m.GetPeer(), m.GetFrom(), func(r *history.Record) bool {
			list = append(list, r.Purged(m.GetScope())...)
			return len(list) < limits.PageEntries
		})
	})
	return list, next
}

// listRecent lists the messages that only devices still have. They get no order, so that the
// removal looks them up as it does an id that the author no longer knows.
func (f purges) listRecent(m *nodepb.ListSent) (list []*nodepb.FoundMessage, next uint64) {
	scope, rows := m.GetScope(), &f.u.rows
	if m.GetPeer() != scope.GetAuthor() || !rows.Readable() {
		return nil, 0
	}
	var sends []dedup.Result
	sends, rows.Err = dedup.RecentSends(rows.Store, scope)
	sends = slices.DeleteFunc(sends, func(r dedup.Result) bool { return r.Order <= m.GetFrom() })
	slices.SortFunc(sends, func(a, b dedup.Result) int { return cmp.Compare(a.Order, b.Order) })
	if len(sends) > limits.PageEntries {
		sends = sends[:limits.PageEntries]
		next = sends[len(sends)-1].Order
	}

	c, removals := f.u.convs.get(m.GetPeer()), removalsOf(f.u)
	for _, r := range sends {
		if id := r.ID[:]; removals.record(c.peer, c.peer, id) == nil && !removals.removed(c, id) {
			list = append(list, &nodepb.FoundMessage{Id: id, Author: c.peer, Encrypted: scope.GetHasKeys()})
		}
	}
	return list, next
}
