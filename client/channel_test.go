package client_test

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// A subscription outlasts a restart of the program and a crash of the server, and ends with
// the membership.
func TestChannelSubscription(t *testing.T) {
	t.Parallel()
	n, ctx := newNode(t), t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	alice, cfg, path := open(t, n.person("alice")), n.person("bob"), filepath.Join(t.TempDir(), "store")
	reopen := func() *client.Client {
		store, err := client.OpenFileStore(path)
		must(err)
		cfg.Store = store
		return open(t, cfg)
	}
	bob := reopen()
	g, _, err := alice.CreateGroup(ctx, client.GroupDraft{Name: "News", Channel: true, Members: []string{"bob"}})
	must(err)
	post := func(text string) {
		_, err := alice.Send(ctx, client.GroupText(g.ID, text))
		must(err)
	}
	expect := func(order uint64, text string) {
		t.Helper()
		if p := next[*client.Post](t, bob); p.Group != g.ID || p.Order != order || string(p.Payload) != text || p.From.User != "alice" {
			t.Fatalf("got %+v, want %d %s", p, order, text)
		}
	}
	if e := next[*client.GroupEvent](t, bob); !g.Channel || !e.Channel || e.Change != client.MembersAdded {
		t.Fatalf("created %+v, and bob got %+v", g, e)
	}
	post("one")
	must(bob.Subscribe(ctx, g.ID, 0))
	expect(2, "one")
	post("two")
	must(bob.Ack(ctx))
	must(bob.Close())

	bob = reopen()
	expect(3, "two")
	n.kill()
	n.start()
	three, err := alice.Send(ctx, client.GroupText(g.ID, "three")) // a restart skips orders
	must(err)
	expect(three.Order, "three")
	must(bob.Subscribe(ctx, g.ID, 0))
	name := "Olds"
	_, err = alice.UpdateGroup(ctx, g.ID, client.GroupUpdate{Name: &name})
	must(err)
	if e := next[*client.GroupEvent](t, bob); e.Order != three.Order+1 || e.Settings.Name != name {
		t.Fatalf("got %+v", e)
	}
	page, err := bob.GroupHistory(ctx, g.ID, 3, 1)
	if must(err); len(page.Events) != 1 || page.Events[0].(*client.Post).Order != three.Order {
		t.Errorf("history: %+v", page)
	}

	must(alice.RemoveMember(ctx, g.ID, "bob"))
	for _, step := range []string{"removal", "refusal"} {
		if e := next[*client.Unsubscribed](t, bob); e.Group != g.ID || !errors.Is(e.Err, client.ErrPermissionDenied) {
			t.Errorf("%s: %+v", step, e)
		}
		must(bob.Subscribe(ctx, g.ID, 0))
	}
}
