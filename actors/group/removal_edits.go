package group

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A removal's search finds the edits before it. The group adds those that came during the search, and refuses later ones.

type recentEdit struct{ target, order uint64 }

func targetOf(author string, id []byte) uint64 {
	sum := sha256.Sum256(append([]byte(author), id...))
	return binary.BigEndian.Uint64(sum[:])
}

func (r *removals) noteEdit(edit *nodepb.Send, order uint64) {
	if len(r.edits) == limits.RemovalEdits {
		r.stale, r.edits = max(r.stale, r.edits[0].order), r.edits[1:]
	}
	r.edits = append(r.edits, recentEdit{targetOf(edit.GetOrigin().GetUser(), edit.GetReplyTo()), order})
}

// endEdits has a message's later edits refused, and returns the orders of those that the search has missed.
func (r *removals) endEdits(t *step, m *nodepb.RemoveMessage) (missed []uint64) {
	target := targetOf(m.GetFound().GetAuthor(), m.GetId())
	for _, edit := range r.edits {
		if edit.target == target && edit.order > m.GetFound().GetLast() {
			missed = append(missed, edit.order)
		}
	}
	t.row.Removed = core.AppendLatest(t.row.Removed, target, limits.RemovalsStored)
	t.output.Put(core.GroupRow, "", t.row)
	return missed
}

// wasRemoved reports whether an author's message is known to be removed.
func wasRemoved(t *step, author string, id []byte) bool {
	latest := t.row.GetRemoved()
	if len(latest) > 0 && slices.Contains(latest, targetOf(author, id)) {
		return true
	}
	if len(latest) != limits.RemovalsStored {
		return false // the row has dropped no removal
	}
	return slices.ContainsFunc(t.past().find(id), func(r *history.Record) bool {
		return r.Removed() && r.Message().GetFrom() == author
	})
}
