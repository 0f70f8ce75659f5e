package host

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func (c *chat) deleteAccount(user string) {
	c.must(c.ask(user, &nodepb.Ask{Asker: user, Device: 1, Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}}))
	c.after(2 * time.Second)
}

// A deleted account acks nothing more, so its branch must not keep messages for it. It must for one who only left.
func TestBranchKeepsNothingForADeletedAccount(t *testing.T) {
	for name, reused := range map[string]bool{"free name": false, "next owner": true} {
		t.Run(name, func(t *testing.T) {
			c := chatKeeping(t, 0)
			phones := c.team("alice", "bob2", "carol")
			alice, carol := phones[0], phones[2]
			connect(c, alice)
			alice.say(team, "secret", nil)
			if c.deleteAccount("bob2"); reused {
				c.register("bob2")
			}
			c.deleteTeam("alice")
			connect(c, alice, carol)
			carol.expect("CREATED", "secret", "REMOVED", "DELETED")
			alice.ack()
			carol.ack()
			c.after(time.Minute)
			c.expectNoSecret()
		})
	}
}

// Devices match an edit or a deletion to its target by the author's name, so the server must keep the
// name's next owner from changing what the former one wrote.
func TestNextOwnerChangesNoEarlierMessage(t *testing.T) {
	for _, to := range []string{team, "alice"} {
		t.Run(to, func(t *testing.T) { testNextOwnersChanges(t, to) })
	}
}

func testNextOwnersChanges(t *testing.T, to string) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		phones := c.team("alice", "bob2")
		connect(c, phones[0])
		write := func(p *phone, id []byte) []byte {
			ask := p.draft("mine", nil)
			ask.GetSend().Id, ask.GetSend().Origin.Generation = id, p.origin.GetGeneration()
			ask.Asker, ask.Generation = "bob2", p.origin.GetGeneration()
			c.must(c.ask(to, ask))
			return id
		}
		timeBased := func(n byte, millis uint64) []byte {
			return []byte{byte(millis >> 40), byte(millis >> 32), byte(millis >> 24), byte(millis >> 16), byte(millis >> 8), byte(millis), 0x70, 0, 0x80, 15: n}
		}
		forgotten := write(phones[1], timeBased(1, c.now))
		var recent []byte
		for range limits.IdempotencyWindow {
			recent = phones[1].say(to, "mine", nil)
			phones[0].ack()
			c.after(time.Second)
		}
		c.deleteAccount("bob2")
		next := c.register("bob2")
		next.origin.Generation = next.origin.GetDevice() - 1
		c.must(c.set("alice", "bob2", storepb.GroupMember_MEMBER.Enum()))
		withSlowClock := write(next, timeBased(2, c.now-60_000))
		for _, change := range []struct {
			payload string
			target  []byte
			refused bool
		}{
			{secretEdit, recent, true}, {removalNotice, recent, true}, {secretEdit, forgotten, true}, {removalNotice, forgotten, true},
			{`{"reaction":{"emoji":"x"}}`, recent, false}, {secretEdit, withSlowClock, false}, {removalNotice, withSlowClock, false},
		} {
			ask := next.draft(change.payload, change.target)
			ask.GetSend().Origin.Generation = next.origin.GetGeneration()
			if f := c.ask(to, ask).GetFault(); (f.GetCode() == string(fault.FailedPrecondition)) != change.refused || f != nil && !change.refused {
				t.Errorf("%s of %x: %v", change.payload, change.target, f)
			}
		}
	})
}
