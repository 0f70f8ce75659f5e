package group

import (
	"bytes"
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// searchRun is how many orders a search reads upwards, before it goes further back.
const searchRun = 1024

// storedLog is the part of a log that a query may read.
type storedLog struct {
	first, last uint64
	gaps        []*storepb.Range
}

// below returns the previous order that is in no gap.
func (l storedLog) below(order uint64) uint64 {
	order--
	for _, gap := range slices.Backward(l.gaps) {
		if gap.GetFirst() <= order && order <= gap.GetLast() {
			order = gap.GetFirst() - 1
		}
	}
	return order
}

// search visits runs of entries, the newest run first, from an order down to floor(), which visit may
// raise. It returns the order at which to go on, or 0.
func (l storedLog) search(rows actor.Rows, from uint64, floor func() uint64, visit func(*storepb.Entry)) (next uint64, err error) {
	for count, size := 0, 0; from >= max(l.first, floor()) && err == nil; count += searchRun {
		if count >= limits.LogScanEntries || size >= limits.LogScanBytes {
			return from, nil
		}
		after := max(max(l.first, floor())-1, from-min(from, searchRun))
		err = readRange(rows, after, from, func(e *storepb.Entry) error {
			size += len(messageOf(e).GetPayload())
			visit(e)
			return nil
		})
		from = l.below(after + 1)
	}
	return 0, err
}

// findQuery answers FindMessage. Senders choose the ids, so it takes the newest message that the asker
// may remove, and lists the others among the edits, of which the API keeps that author's.
// It reads the log even if the history has the message, because that has only its last edit.
type findQuery struct {
	request uint64
	group   string
	channel bool
	deleted bool
	me      *storepb.GroupMemberRow
	view    history.View
	log     storedLog
	find    *nodepb.FindMessage
}

// Run implements actor.Query.
func (q findQuery) Run(rows actor.Rows) (proto.Message, error) {
	found := proto.CloneOf(cmp.Or(q.find.GetSoFar(), &nodepb.FoundMessage{Last: q.log.last, Next: q.log.last, GroupDeleted: q.deleted}))
	if q.find.GetAuthor() != "" {
		return q.findEdit(rows, found)
	}
	all := q.view
	all.First, all.Hidden = 0, nil
	records, err := all.Find(rows, q.group, q.find.GetId())
	if err != nil {
		return nil, err
	}
	oldest := q.log.last
	for _, r := range records {
		if m := r.Message(); !isControl(m) {
			q.consider(found, m, m.GetOrder(), r.Removed())
			oldest = min(oldest, m.GetOrder())
		}
	}
	floor := func() uint64 {
		if found.GetRemoved() { // another member may have used the id earlier
			return 0
		}
		return min(oldest, found.GetOrder())
	}
	from := found.GetNext()
	found.Next, err = q.log.search(rows, from, floor, func(e *storepb.Entry) { q.visit(found, e) })
	if err == nil && found.GetNext() != 0 && (found.GetOrder() == 0 || found.GetRemoved() && found.GetNext() < oldest) && roleOf(q.me) != roleServer {
		// A history that is as old as the log knows the id of every message that members can see.
		var whole bool
		if whole, err = all.Reaches(rows, q.group, q.log.first); whole {
			found.Next = 0
		}
	}
	if err == nil && found.GetNext() == 0 && found.GetOrder() != 0 && found.GetOrder() < q.log.first && !q.channel {
		all.First = found.GetOrder() // only the history knows who left before the log begins
		found.Next, err = all.Before(rows, q.group, min(from+1, q.log.first), func(e *storepb.Entry) { noteChange(found, e) })
		found.Next = max(found.GetNext(), 1) - 1
	}
	return &nodepb.Answer{Request: q.request, Body: &nodepb.Answer_FoundMessage{FoundMessage: found}}, err
}

// findEdit looks for one author's encrypted edit by its own id. Only the log has those.
func (q findQuery) findEdit(rows actor.Rows, found *nodepb.FoundMessage) (_ proto.Message, err error) {
	found.Next, err = q.log.search(rows, found.GetNext(), found.GetOrder, func(e *storepb.Entry) {
		if m := messageOf(e); m == nil {
			q.visit(found, e)
		} else if bytes.Equal(m.GetId(), q.find.GetId()) && m.GetFrom() == q.find.GetAuthor() && dedup.MayBeUnnamedEdit(m) {
			q.consider(found, m, m.GetOrder(), false)
		}
	})
	return &nodepb.Answer{Request: q.request, Body: &nodepb.Answer_FoundMessage{FoundMessage: found}}, err
}

func (q findQuery) visit(found *nodepb.FoundMessage, e *storepb.Entry) {
	noteChange(found, e)
	switch m, id := messageOf(e), q.find.GetId(); {
	case hasLeavers(e.GetGroupEvent()):
		for _, gone := range e.GetGroupEvent().GetMembers() {
			if !slices.Contains(found.GetShards(), gone.GetShard()) {
				found.Shards = append(found.Shards, gone.GetShard())
			}
		}
	case !isControl(m):
		if bytes.Equal(m.GetId(), id) && q.consider(found, m, m.GetOrder(), false) {
			found.Edits = append(found.Edits, &nodepb.FoundEdit{Author: m.GetFrom(), Order: m.GetOrder()})
		}
	case m.GetOlderChange():
		found.OlderChanges = append(found.OlderChanges, &nodepb.FoundEdit{Author: m.GetFrom(), Order: m.GetOrder()})
	case !bytes.Equal(m.GetReplyTo(), id):
	case m.GetRemovedBy() != "":
		q.consider(found, m, m.GetDeletes(), true)
	case dedup.Subject(m) != nil:
		found.Edits = append(found.Edits, &nodepb.FoundEdit{Author: m.GetFrom(), Order: m.GetOrder()})
	}
}

// consider prefers a message that is not removed yet, and then the newer one.
func (q findQuery) consider(found *nodepb.FoundMessage, m *storepb.Message, order uint64, removed bool) (allowed bool) {
	// Devices need the notice if any of the author's messages with the id is in plaintext.
	again := m.GetFrom() == found.GetAuthor() && !removed && !found.GetRemoved()
	encrypted := (dedup.IsEncrypted(m) || OnlyErases(m)) && (!again || found.GetEncrypted())
	switch {
	case !mayRemove(q.me, m.GetFrom(), order, m.GetTime()):
		found.Forbidden = found.GetForbidden() || order >= q.view.First
		return false
	case found.GetOrder() == 0, found.GetRemoved() && !removed, found.GetRemoved() == removed && order > found.GetOrder():
		found.Author, found.Order, found.Time, found.Removed = m.GetFrom(), order, m.GetTime(), removed
		found.Encrypted = encrypted
	case again:
		found.Encrypted = encrypted
	}
	return true
}
