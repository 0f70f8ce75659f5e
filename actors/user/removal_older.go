package user

import (
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// olderChanges removes the stored messages that have Message.older_change. Such messages are the edits, reactions,
// deletions and timers that the SDK of release 0.2 has encrypted without naming their target. Releases up
// to 0.8 marked each one, so that a removal can ask for all of an author's in a range of orders.
type olderChanges struct{ u *State }

// remove deletes an author's older changes here, and their copies ahead of the removal's notice.
func (f olderChanges) remove(author string, orders *storepb.Range) {
	if orders == nil {
		return
	}
	f.drop(itemInbound, author, orders)
	copies := &storepb.DropOlderChanges{Peer: f.u.id, Orders: orders}
	f.u.relay(&storepb.Step{To: author, Body: &storepb.Step_DropOlderChanges{DropOlderChanges: copies}})
}

// removeCopies runs at the author.
func (f olderChanges) removeCopies(m *storepb.DropOlderChanges) {
	f.drop(itemCopy, m.GetPeer(), m.GetOrders())
}

func (f olderChanges) drop(kind itemKind, peer string, orders *storepb.Range) {
	f.u.index.dropWhere(dropRemoved, func(it item) bool {
		return it.older && it.kind == kind && it.peer == peer && orders.Contains(it.order)
	})
}
