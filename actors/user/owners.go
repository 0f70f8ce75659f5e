package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/user/plug"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A deleted name can be registered again, and its next owner is a stranger to everyone.
// Peers keep their rows by name, and a deleted account does not know all of them. So each
// input names its sender's generation (see storepb.AccountRow), and a peer sets aside what
// it has of the former owners when it first sees a later one. Orders and the idempotency
// window go on, because clients and resends rely on them.

// meetSender looks at the generation of an input's sender.
func (cs *conversations) meetSender(in actor.Input) {
	switch m := in.(type) {
	case *nodepb.Send:
		cs.meet(m.GetOrigin().GetUser(), m.GetOrigin().GetGeneration(), true)
	case *nodepb.Ask:
		if m.GetGetProfile() != nil || cs.u.exists() && m.GetGetRelation() != nil ||
			m.GetReserveGroup() != nil && !m.GetServer() && cs.u.account.GetProfile().GetGroups() == storepb.Profile_CONTACTS {
			cs.get(m.GetAsker()) // the answer depends on whose conversation it is
		}
		if cs.u.handlerOf(m).From == plug.AnyUser {
			cs.meet(m.GetAsker(), m.GetGeneration(), m.GetSend() != nil)
		}
	case actor.Relayed:
		w := m.Step.GetWatermark()
		cs.meet(w.GetPeer(), w.GetGeneration(), true)
	case *nodepb.Watch:
		cs.get(m.GetOrigin().GetUser()) // a repeated watch names no generation, so this one must note it
		cs.meet(m.GetOrigin().GetUser(), m.GetOrigin().GetGeneration(), false)
	case *nodepb.Typing:
		cs.meet(m.GetOrigin().GetUser(), m.GetOrigin().GetGeneration(), false)
	case *nodepb.Signal:
		cs.meet(m.GetOrigin().GetUser(), m.GetOrigin().GetGeneration(), false)
	}
}

// meet lets features drop what they keep about former owners, and notes the generation in the
// conversation if that is in memory. An empty conversation gets a row only if the input adds to it.
func (cs *conversations) meet(peer string, generation uint32, adds bool) {
	if generation == 0 || !cs.u.exists() {
		return
	}
	for _, newOwner := range cs.u.kind.newOwner {
		newOwner(cs.u, peer, generation)
	}
	if adds {
		cs.get(peer)
	}
	if c := cs.cached(peer); c != nil && c.generation < generation && (adds || c.lastOrder > 0 || c.theirs.seq != 0) {
		c.generation, c.since, c.sentAt = generation, cs.u.index.lastSeq, 0
		cs.u.index.progress(nil, nil, peer)
	}
}

// isFormerOwnersDevice reports whether a device number belonged to an earlier account with this user id.
func (u *State) isFormerOwnersDevice(device uint32) bool {
	return device != 0 && device <= u.account.GetGeneration()
}

// formerOrder is the last order of a message from a former owner of the peer's name.
func (c *conv) formerOrder() uint64 {
	if c.generation == 0 {
		return 0
	}
	return c.sender.LastOrder(c.generation)
}

// current returns an order, or 0 if it is that of a former owner's message.
func (c *conv) current(order uint64) uint64 {
	if order <= c.formerOrder() {
		return 0
	}
	return order
}

// changesFormerOwners reports whether a send edits or deletes a message of a former owner of its
// sender's name. Devices know an author only by name, so they would apply it.
func (cs *conversations) changesFormerOwners(c *conv, m *nodepb.Send) bool {
	rows := &cs.u.rows
	if c.formerOrder() == 0 || !dedup.Edits(m) && !dedup.IsDeletion(m) || !rows.Readable() {
		return false
	}
	var target dedup.Result
	if r := removalsOf(cs.u).record(c.peer, c.peer, m.GetReplyTo()); r != nil {
		target.Order = r.Message().GetOrder()
	} else if rows.Readable() {
		target, rows.Err = c.sender.Search(rows.Store, c.peer, m.GetReplyTo())
	}
	if target.Order != 0 {
		return c.current(target.Order) == 0
	}
	made, known := dedup.MadeAt(m.GetReplyTo())
	return known && made <= c.sender.FormerTime(c.generation)>>16
}

// share sums up the stored messages from the present owner of the peer's name.
func (q *quota) share(c *conv) sum {
	own := sum{c.entries, c.bytes}
	if former := c.formerOrder(); former > 0 && own.entries > 0 {
		for _, it := range q.u.index.items {
			if it.kind != itemInbound || it.peer != c.peer {
				continue
			}
			if it.order > former {
				break
			}
			own = sum{own.entries - 1, own.bytes - int(it.size)}
		}
	}
	return own
}

// dropFormerReceipts forgets the receipts that a former owner of this name got.
func (cs *conversations) dropFormerReceipts(c *conv) {
	for _, r := range [...]*receipt{&c.theirs, &c.ours} {
		if r.seq <= cs.u.account.GetStartSeq() {
			*r = receipt{}
		}
	}
}
