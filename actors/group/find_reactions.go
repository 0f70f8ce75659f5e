package group

import (
	"bytes"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// findKeptReaction looks in a bounded part of the history, for a reaction that may have left the log.
func (q findQuery) findKeptReaction(rows actor.Rows, found *nodepb.FoundMessage) (err error) {
	all := q.view
	all.First, all.Hidden = 0, nil
	found.Next, err = all.Older(rows, q.group, q.find.GetSoFar().GetNext(), func(r *history.Record) bool {
		for _, m := range r.Reactions(q.find.GetId()) {
			q.consider(found, m, m.GetOrder(), false)
		}
		return found.GetOrder() == 0
	})
	if found.GetOrder() != 0 {
		found.Next = 0
	}
	return err
}

// checkReplaced keeps the notice of a reaction from devices if its author has reacted again, because
// the notice would clear the later reaction.
func (q findQuery) checkReplaced(rows actor.Rows, found *nodepb.FoundMessage) error {
	if !found.IsControl() || found.GetNext() != 0 {
		return nil
	}
	budget := grouplog.Budget{Entries: limits.LogScanEntries, Bytes: limits.LogScanBytes}
	return grouplog.ReadRange(rows, found.GetOrder(), q.log.Last, func(e *storepb.Entry) error {
		m := grouplog.MessageOf(e)
		found.Encrypted = m.GetFrom() == found.GetAuthor() && bytes.Equal(m.GetReplyTo(), found.GetTarget()) && dedup.IsReaction(m)
		if budget.Spend(e); found.GetEncrypted() || budget.Spent() {
			return actor.SkipRest
		}
		return nil
	})
}
