package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A deleted name can be registered again, and its next owner is a stranger to everyone.
// Peers keep their rows by name, and a deleted account does not know all of them. So each
// input names its sender's generation (see storepb.AccountRow), and a peer sets aside what
// it has of the former owners when it first sees a later one. Orders and the idempotency
// window go on, because clients and resends rely on them.

// nameOwner is one owner of a name.
type nameOwner struct {
	peer       string
	generation uint32
}

// meetSender looks at the generation of an input's sender.
func (t *stepper) meetSender(in actor.Input) {
	t.met = nameOwner{}
	switch m := in.(type) {
	case *nodepb.Send:
		t.meet(m.GetOrigin().GetUser(), m.GetOrigin().GetGeneration(), true)
	case *nodepb.Ask:
		if m.GetSend() != nil || m.GetGetProfile() != nil || m.GetReserveGroup() != nil || m.GetReadStatuses() != nil || m.GetViewStatus() != nil {
			t.meet(m.GetAsker(), m.GetGeneration(), m.GetSend() != nil)
		}
	case actor.Relayed:
		w := m.Step.GetWatermark()
		t.meet(w.GetPeer(), w.GetGeneration(), true)
	case *nodepb.Watch:
		t.conv(m.GetOrigin().GetUser()) // a repeated watch names no generation, so this one must note it
		t.meet(m.GetOrigin().GetUser(), m.GetOrigin().GetGeneration(), false)
	case *nodepb.Typing:
		t.meet(m.GetOrigin().GetUser(), m.GetOrigin().GetGeneration(), false)
	case *nodepb.Signal:
		t.meet(m.GetOrigin().GetUser(), m.GetOrigin().GetGeneration(), false)
	}
}

// meet lifts the block and the mute of a former owner, takes it off the contact list, and notes the
// generation in the conversation if that is in memory. An empty conversation gets a row only if the input adds to it.
func (t *stepper) meet(peer string, generation uint32, adds bool) {
	if generation == 0 || !t.exists() {
		return
	}
	if b := t.block(peer); b != nil && b.GetGeneration() < generation {
		t.deleteRow(blockRow, peer)
	}
	if m := t.mute(peer); m != nil && m.GetGeneration() < generation {
		t.deleteRow(muteRow, peerKey(peer))
	}
	if t.listed(peer) && t.contactGeneration(peer) < generation {
		t.deleteRow(contactRow, peer)
	}
	t.met = nameOwner{peer, generation}
	if adds {
		t.conv(peer)
	}
	if c := t.cached(peer); c != nil && c.generation < generation && (adds || c.lastOrder > 0 || c.theirs.seq != 0) {
		c.generation, c.since = generation, t.lastSeq
		t.progress(nil, nil, peer)
	}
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

// share sums up the stored messages from the present owner of the peer's name.
func (s *State) share(c *conv) sum {
	own := sum{c.entries, c.bytes}
	if former := c.formerOrder(); former > 0 && own.entries > 0 {
		for _, it := range s.index {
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
func (s *State) dropFormerReceipts(c *conv) {
	for _, r := range [...]*receipt{&c.theirs, &c.ours} {
		if r.seq <= s.account.GetStartSeq() {
			*r = receipt{}
		}
	}
}
