package client_test

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
)

// adminsOnly creates a group of alice and bob in which only admins may send. earlier is the id of a message that bob sent
// before that restriction.
func adminsOnly(t *testing.T, n *node, encrypt bool) (alice, bob *client.Client, group client.Conversation, earlier string) {
	name := map[bool]string{true: "sealed-", false: "plain-"}[encrypt]
	join := func(user string) *client.Client {
		cfg := n.person(name + user)
		cfg.Encrypt, cfg.Store = encrypt, client.NewMemoryStore()
		c := open(t, cfg)
		must(t, c.FlushKeys(t.Context()))
		return c
	}
	alice, bob = join("alice"), join("bob")
	group = client.InGroup(createGroup(t, alice, name+"bob"))
	sent, err := bob.Send(t.Context(), client.GroupText(group.Group, "mine"))
	if must(t, err); sent.Encrypted != encrypt {
		t.Fatalf("sent %+v", sent)
	}
	next[*client.Message](t, alice)
	_, err = alice.UpdateGroup(t.Context(), group.Group, client.GroupUpdate{WhoMaySend: new(client.AdminsOnly)})
	must(t, err)
	return alice, bob, group, sent.ID
}

// In a group where only admins may send, an ordinary member may still vote and delete messages, but may send nothing
// else.
func TestWhatAMemberMaySendWhereOnlyAdminsMay(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t), t.Context()
	for _, encrypt := range []bool{false, true} {
		alice, bob, group, earlier := adminsOnly(t, n, encrypt)
		poll, err := alice.Send(ctx, client.GroupText(group.Group, "poll"))
		must(t, err)
		send := func(d client.Draft, err error) error {
			must(t, err)
			_, err = bob.Send(ctx, d)
			return err
		}

		wantError(t, "a text", send(client.GroupText(group.Group, "no"), nil), client.ErrPermissionDenied)
		wantError(t, "a timer", send(client.TimerDraft(group, time.Second)), client.ErrPermissionDenied)
		wantError(t, "an edit", send(client.EditDraft(group, earlier, "no")), client.ErrPermissionDenied)
		hidden := client.Draft{To: group, Kind: client.KindControl, Payload: []byte(`{"own":"no"}`)}
		// The server cannot inspect an encrypted message, so it accepts the message, and the receiving devices drop it.
		if err := send(hidden, nil); (err == nil) != encrypt {
			t.Errorf("another CONTROL message, with encryption %v: %v", encrypt, err)
		}

		must(t, send(client.ReactionDraft(group, poll.ID, "1")), send(client.DeleteDraft(group, earlier)))
		for _, target := range []string{poll.ID, earlier} {
			if m := next[*client.Message](t, alice); m.ReplyTo != target {
				t.Errorf("with encryption %v, alice gets %s", encrypt, m.Payload)
			}
		}
	}
}

// A membership change uses REST, and must not overtake the messages that are queued in the outbox.
func TestARemovalFollowsEarlierMessages(t *testing.T) {
	t.Parallel()
	alice, bob, group, _ := adminsOnly(t, newNode(t), true) // the first message must wait for its key
	_, err := alice.Queue(t.Context(), client.GroupText(group.Group, "goodbye"))
	must(t, err, alice.RemoveMember(t.Context(), group.Group, "sealed-bob"))
	for {
		switch e := next[client.Event](t, bob).(type) {
		case *client.Message:
			return
		case *client.GroupEvent:
			if e.Change == client.MembersRemoved {
				t.Fatal("the removal came first")
			}
		}
	}
}
