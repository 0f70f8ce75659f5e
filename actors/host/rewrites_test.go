package host

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A duplicate gets the first rewrite, also from a new leader. The rows are bounded, and expire.
func TestRewritesAreKeptForDuplicates(t *testing.T) {
	for _, to := range []string{"bob2", team} {
		c := newChat(t, 1000)
		alice := c.team("alice", "bob2")[0]
		for i := range byte(limits.IdempotencyWindow + 2) {
			again := alice.message("hi", 0)
			first, want := proto.CloneOf(again), &storepb.Rewrite{Sealed: []byte{i}}
			first.GetSend().Rewrite = want
			if c.start(to, first); i == limits.IdempotencyWindow { // the others are repeated before they are stored
				c.rest()
				c.crash(shardOf(to))
			}
			if sent := c.must(c.ask(to, again)).GetSent(); !proto.Equal(sent.GetRewrite(), want) {
				t.Fatalf("%s, send %d: %v", to, i, sent)
			}
		}
		for _, want := range []int{limits.IdempotencyWindow, 0} {
			c.jump(limits.RewritePeriod)
			c.jump(10 * time.Minute)
			if n := c.stored(shardOf(to), to, mailbox.Rewrite); n != want {
				t.Errorf("%s has %d rows, want %d", to, n, want)
			}
		}
	}
}

// startRewritten sends a message as if the hook had rewritten it, and does not wait for the store.
func (p *phone) startRewritten(to, payload string, replyTo []byte) (id []byte) {
	ask := p.draft(payload, replyTo)
	ask.GetSend().Rewrite = &storepb.Rewrite{Sealed: []byte(payload)}
	p.chat.start(to, ask)
	return ask.GetSend().GetId()
}

// Whoever guesses the original can open a rewrite, so a removal takes those of the message and its edits.
func TestRemovalDeletesRewrites(t *testing.T) {
	for _, to := range []string{"bob2", team} {
		withAndWithoutHistory(t, func(t *testing.T, c *chat) {
			alice := c.team("alice", "bob2")[0]
			id := alice.startRewritten(to, "secret", nil)
			alice.startRewritten(to, "another", nil)
			c.rest()
			c.crash(shardOf(to))
			removal := c.removal("alice", to, id)
			alice.startRewritten(to, secretEdit, id)
			c.must(c.ask(to, removal))
			c.rest()
			c.jump(time.Minute) // the outbox drops its delivered copies later
			c.expectNoSecret()
			if n := c.stored(shardOf(to), to, mailbox.Rewrite); n != 1 {
				t.Errorf("%s has %d rows, want that of the other message", to, n)
			}
		})
	}
}

// A deleted account or group keeps no rewrites. Those for the name's next owner stay.
func TestDeletionDeletesRewrites(t *testing.T) {
	for to, want := range map[string]int{"bob2": 1, team: 0} {
		c := newChat(t, 1000)
		phones := c.team("alice", "carol", "bob2")
		for i := range limits.RewritesPerTick + 10 {
			c.rest()
			phones[i%2].startRewritten(to, "secret", nil)
		}
		if to == team {
			c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{}}))
		} else {
			c.must(c.ask(phones[2].own(&nodepb.Ask{Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}})))
			c.register(to)
			phones[0].startRewritten(to, "welcome", nil)
		}
		c.rest()
		c.crash(shardOf(to))
		c.jump(10 * time.Minute)
		c.jump(10 * time.Minute)
		if n := c.stored(shardOf(to), to, mailbox.Rewrite); n != want {
			t.Errorf("%s has %d rows, want %d", to, n, want)
		}
	}
}
