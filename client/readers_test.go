package client_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/client"
)

func openEncrypting(t *testing.T, cfg client.Config) *client.Client {
	t.Helper()
	cfg.Store, cfg.Encrypt = client.NewMemoryStore(), true
	c := open(t, cfg)
	if _, err := c.EncryptionStatus(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c
}

// A group's key must not wait behind the direct messages that are queued for a member.
func TestAGroupMessageIsReadableWhenSendReturns(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t, "--rate-sends", "16/16"), t.Context() // so that no machine empties the queue first
	anna, ben := openSecure(t, n.person("anna")), openSecure(t, n.person("ben"))
	g, _, err := anna.CreateGroup(ctx, client.GroupDraft{Members: []string{"ben"}})
	anna.check(err)
	n.kill()
	const queued = 300
	for i := range queued {
		_, err := anna.Queue(ctx, client.Text("ben", fmt.Sprint(i)))
		anna.check(err)
	}
	n.start()
	anna.say(client.InGroup(g.ID), "goodbye")
	left := anna.Status().Unsent
	anna.check(anna.Close())
	if left == 0 {
		t.Error("the key waited for all direct messages")
	}
	for {
		e, text := ben.next()
		if m, ok := e.(*client.Message); !ok || m.Conversation.Group != "" {
			if text != "encrypted goodbye" {
				t.Errorf("ben got %q", text)
			}
			return
		}
	}
}

// The server takes nothing before a message that it has refused for its epoch. If the client then
// refuses that message itself, the conversation must go on.
func TestAGroupGoesOnAfterAMessageThatCouldNotBeEncryptedAgain(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t), t.Context()
	anna, ben := openEncrypting(t, n.person("anna")), openSecure(t, n.person("ben"))
	g, _, err := ben.CreateGroup(ctx, client.GroupDraft{Members: []string{"anna"}})
	ben.check(err)
	send := func(payload []byte) error {
		_, err := anna.Send(ben.context(), client.Draft{To: client.InGroup(g.ID), Payload: payload})
		return err
	}
	open(t, n.person("bot"))
	ben.check(ben.AddMember(ctx, g.ID, "bot"))
	ben.check(send([]byte("hello")))
	ben.expect("hello")
	_, err = ben.UpdateGroup(ctx, g.ID, client.GroupUpdate{Encrypted: new(true)})
	ben.check(err)
	if err := send(make([]byte, anna.Status().Limits.Payload)); !errors.Is(err, client.ErrPayloadTooLarge) { // once it is encrypted
		t.Fatal(err)
	}
	ben.check(send([]byte("secret")))
	ben.expect("encrypted secret")
	if e := next[*client.Readability](t, anna); e.Readable || e.Conversation.Group != g.ID || fmt.Sprint(e.Users) != "[bot]" {
		t.Errorf("anna got %+v", e)
	}
}
