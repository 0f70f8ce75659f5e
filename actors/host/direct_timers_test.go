package host

import (
	"fmt"
	"slices"
	"testing"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A later device of either user needs the timer, although a send does not pass its sender's actor.
func TestBothUsersRememberATimer(t *testing.T) {
	c := newListChat(t)
	ann, bob := c.register("ann1"), c.register("bob2")
	set := func(p *phone, to string, seconds int) {
		p.sendTo(to, asControl, func(m *nodepb.Send) { m.Payload = fmt.Appendf(nil, `{"timer":{"seconds":%d}}`, seconds) })
		c.rest()
	}
	expect := func(p *phone, peer string, encryptedAt uint64, want ...uint32) {
		t.Helper()
		c.rest()
		row := c.must(p.request(&nodepb.Ask{Body: &nodepb.Ask_GetTimers{GetTimers: &nodepb.GetTimers{Peer: peer}}})).GetTimers()
		var got []uint32
		for _, timer := range row.GetTimers() {
			got = append(got, timer.GetSeconds())
		}
		if !slices.Equal(got, want) || row.GetEncryptedAt() != encryptedAt {
			t.Errorf("with %s: %v, want %v until %d", peer, row, want, encryptedAt)
		}
	}
	set(ann, "bob2", 60)
	set(bob, "ann1", 0)
	c.crash(1)
	c.crash(2)
	expect(ann, "bob2", 0, 60, 0)
	expect(bob, "ann1", 0, 60, 0)

	encrypted := func(m *nodepb.Send) { m.Kind = uint32(clientpb.Kind_ENCRYPTED) }
	first := ann.sendTo("bob2", encrypted).GetTime()
	ann.sendTo("bob2", encrypted)
	expect(ann, "bob2", first, 60, 0)

	bob.block("ann1")
	set(ann, "bob2", 5)
	expect(ann, "bob2", 0, 60, 0, 5) // the block does not show
	expect(bob, "ann1", 0, 60, 0, 5) // the first message after the block is lifted carries this timer to Bob's devices
}
