package client_test

import (
	"context"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// A real node names the former members, also after it has removed its own copy.
func TestRemovalReachesThoseWhoLeft(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t), t.Context()
	alice, bob := openSecure(t, n.person("alice")), openSecure(t, n.person("bob"))
	for _, channel := range []bool{false, true} {
		g, _, err := alice.CreateGroup(ctx, client.GroupDraft{Channel: channel, Members: []string{"bob"}})
		must(t, err)
		sent, err := alice.Send(alice.context(), client.GroupText(g.ID, "secret"))
		if must(t, err); !channel {
			bob.expect("encrypted secret")
		}
		must(t, alice.RemoveMember(ctx, g.ID, "bob"))
		must(t, alice.RemoveMessage(alice.context(), client.InGroup(g.ID), sent.ID))
		e, text := bob.next()
		m, ok := e.(*client.Message)
		if !ok || string(m.Payload) != `{"delete":{}}` || m.ReplyTo != sent.ID || m.Conversation.Group != g.ID || m.From.User != "alice" {
			t.Fatalf("bob got %s: %+v", text, e)
		}
		if !channel && (m.Protection != client.Encrypted || m.Order != 0) {
			t.Errorf("the deletion is %s, with order %d", m.Protection, m.Order)
		}
	}
}

// An encrypted deletion for a former member travels as a key does, so it passes between strangers.
func TestRemovalReachesAStrangerWhoLeft(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t, "--users-cannot", "start-chats"), t.Context()
	alice, bob := openSecure(t, n.person("alice")), openSecure(t, n.person("bob"))
	g, _, err := alice.CreateGroup(ctx, client.GroupDraft{Encrypted: true})
	must(t, err)
	invite, err := alice.CreateInvite(ctx, g.ID, 0)
	must(t, err)
	must(t, bob.JoinGroup(ctx, g.ID, invite.Code))
	sent, err := alice.Send(alice.context(), client.GroupText(g.ID, "secret"))
	must(t, err)
	bob.expect("encrypted secret")
	must(t, alice.RemoveMember(ctx, g.ID, "bob"))
	must(t, alice.RemoveMessage(alice.context(), client.InGroup(g.ID), sent.ID))
	e, text := bob.next()
	if m, ok := e.(*client.Message); !ok || m.ReplyTo != sent.ID {
		t.Fatalf("bob got %s: %+v", text, e)
	}
}

// Only a member may ask who has left, so leaving or deleting the group waits for that answer.
func TestDeletionOutlastsTheSendersMembership(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t), t.Context()
	alice, bob := openSecure(t, n.person("alice")), openSecure(t, n.person("bob"))
	for i := range 8 { // it is a race
		g, _, err := alice.CreateGroup(ctx, client.GroupDraft{Members: []string{"bob"}})
		must(t, err)
		sent, err := alice.Send(alice.context(), client.GroupText(g.ID, "secret"))
		must(t, err)
		bob.expect("encrypted secret")
		must(t, alice.RemoveMember(ctx, g.ID, "bob"))
		deletion, err := client.DeleteDraft(client.InGroup(g.ID), sent.ID)
		must(t, err)
		_, err = alice.Send(alice.context(), deletion)
		must(t, err)
		must(t, []func(context.Context, string) error{alice.LeaveGroup, alice.DeleteGroup}[i%2](ctx, g.ID))
		bob.expect(`encrypted {"delete":{}}`)
	}
}
