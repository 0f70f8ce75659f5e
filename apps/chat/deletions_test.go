package chat

import (
	"testing"

	"github.com/rookery-im/rookery/client"
)

// The group becomes encrypted when Bob, who has no keys, leaves. In the channel, the chat ends before it has the deletion's result.
func TestPlainDeletionReachesThoseWhoLeft(t *testing.T) {
	url, _ := startNode(t)
	alice, bob := newPerson(t, url, "alice"), newPerson(t, url, "bob")
	bob.o.noEncryption = true
	a, b := alice.sit(), bob.sit()
	defer func() { a.leave(); b.leave() }()
	for _, channel := range []bool{false, true} {
		g, _, err := a.sdk.CreateGroup(t.Context(), client.GroupDraft{Channel: channel, Members: []string{"bob"}})
		succeed(t, err)
		a.until("alice has the group", func() bool { return a.model.Conversation(g.ID) != nil })
		k := newKeyboard(a)
		k.enters("/to " + g.ID)
		k.enters("secret")
		a.until("alice has sent it", a.settled)
		b.until("bob has it", func() bool { return b.has(g.ID, "secret") == 1 })
		succeed(t, a.sdk.RemoveMember(t.Context(), g.ID, "bob"))
		if k.enters("/delete"); channel {
			a.leave()
			a = alice.sit()
		}
		a.until("alice has deleted it", a.settled)
		b.until("bob has lost it", func() bool { return b.has(g.ID, "[deleted]") == 1 })
	}
}
