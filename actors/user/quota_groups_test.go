package user

import (
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A group's cursor is derived from its references. If the newest ones are dropped while
// an older one waits, a reload must not read them from the branch again.
func TestDroppedGroupEntriesAreNotReadAgain(t *testing.T) {
	h := newHome(t)
	push := func(id string, first, last uint64) {
		for order := first; order <= last; order++ {
			message := &storepb.Entry_Message{Message: &storepb.Message{From: "ann", Peer: id, Order: order}}
			h.step("bob", group.Push{Group: id, Entries: []*storepb.Entry{{Seq: order, Expires: h.now + defaultTTL, Body: message}}})
			h.done()
		}
	}
	for _, id := range []string{"g_a", "g_b"} {
		change := &storepb.MembershipChange{Group: id, Account: h.state("bob").account.GetCreated()}
		h.step("bob", actor.Relayed{Step: &storepb.Step{Body: &storepb.Step_MembershipChange{MembershipChange: change}}})
	}
	h.run("list bob/1 park=1")
	push("g_a", 1, 1) // no device acks it
	h.run("link bob new", "skipwaiting bob/3", "attach bob/3")
	push("g_a", 2, 3)
	h.ackAll(3)
	push("g_b", 1, 8) // a whole quota; the unacked reference has one of its own

	h.run("restart")
	bob := h.state("bob")
	if err := loadConv(bob, "g_a", h.rowsOf("bob")); err != nil {
		t.Fatal(err)
	}
	if c := bob.convs.get("g_a"); len(c.group.refs) != 1 || c.lastOrder != 3 || c.delivered != 0 {
		t.Errorf("references %v, cursor %d, delivered %d", c.group.refs, c.lastOrder, c.delivered)
	}
}
