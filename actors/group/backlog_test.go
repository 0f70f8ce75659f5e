package group

import (
	"slices"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// channelWithRemovals returns a channel in which bob has missed the removals with the orders 2 to count+1.
func channelWithRemovals(t *testing.T, count int) *channelHost {
	h := newChannelHost(t, "bob")
	for i := range count {
		id := append(mailbox.U64(uint64(i)), mailbox.U64(1)...)
		removal := &nodepb.RemoveMessage{Id: id, Notice: id, By: "alice", Found: &nodepb.FoundMessage{Author: "alice", Last: uint64(i + 1)}}
		h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMessage{RemoveMessage: removal}})
	}
	h.out = nil
	return h
}

// removalsForBob runs ticks until the channel is idle, and counts the removals that it has relayed. Each tick
// runs twice before its commit, and the channel is then loaded again.
func (h *channelHost) removalsForBob() int {
	for i := 0; i < 20 && !h.core.Idle(); i++ {
		h.hold = true
		for range 2 {
			h.ctx.Now += core.Millis(limits.ChannelErasePause)
			h.step(actor.Tick{})
		}
		h.commit()
		h.load(nil)
	}
	if !h.core.Idle() {
		h.t.Error("the channel does not become idle")
	}
	return len(slices.DeleteFunc(h.out, func(s string) bool { return s != "ask bob" }))
}

// A backlog relays each removal once, whatever the store lacks. Release 0.8 would not read its row.
func TestBacklogNeedsItsLevel(t *testing.T) {
	for level, want := range map[feature.Level]int{feature.RemovalBacklogs - 1: limits.ChannelPostRemovals, feature.RemovalBacklogs: 600} {
		h := channelWithRemovals(t, 600)
		h.ctx.Level = level
		h.remove("bob", "bob")
		if got := h.removalsForBob(); got != want {
			t.Errorf("level %d: bob gets %d removals, want %d", level, got, want)
		}
	}
}

// The row is as level 13 stores it: bob has yet to get the orders 3 to 5.
func TestStoredBacklogOpens(t *testing.T) {
	const key, value = "\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x05", "\x0a\x07\x0a\x03bob\x10\x01\x10\x03"
	h := channelWithRemovals(t, 6)
	h.Put(mailbox.Space{}.Key(testChannel, 'Y', []byte(key)...), []byte(value))
	h.load(nil)
	if got := h.removalsForBob(); got != 3 {
		t.Errorf("bob gets %d removals, want 3", got)
	}
}
