package client_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

func conversationList(t *testing.T, n *node) {
	ctx, withAlice := t.Context(), client.With("c-alice")
	alice, bob := open(t, n.person("c-alice")), open(t, n.person("c-bob"))
	next[*client.Drained](t, bob)
	if _, err := alice.Send(ctx, client.Draft{To: client.With("c-bob"), Payload: []byte("hi")}); err != nil {
		t.Fatal(err)
	}
	m := next[*client.Message](t, bob)
	want := client.ConversationSummary{Conversation: withAlice, Time: m.Time, Order: m.Order, Unread: 1}
	expect := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		waittest.For(t, "the list", func() error {
			if list, err := bob.Conversations(ctx); err != nil || len(list) != 1 || list[0] != want {
				return errors.Join(err, fmt.Errorf("%+v, want %+v", list, want))
			}
			return nil
		})
	}
	expect(nil)
	want.Muted = true
	expect(bob.Mute(ctx, withAlice, time.Time{}))
	want.MutedUntil = time.Now().Add(time.Hour).Truncate(time.Millisecond).UTC()
	expect(bob.Mute(ctx, withAlice, want.MutedUntil))
	want.Muted, want.MutedUntil = false, time.Time{}
	expect(bob.Unmute(ctx, withAlice))

	if _, _, err := bob.CreateGroup(ctx, client.GroupDraft{Name: "Order", Data: `{"n":7}`}); err != nil {
		t.Fatal(err)
	}
	for options, want := range map[client.InboxOptions]string{
		{}:             `1: Order {"n":7}, c-alice ,`,
		{Limit: 1}:     `1: Order {"n":7},`,
		{Unread: true}: `1: c-alice ,`,
	} {
		waittest.For(t, "the inbox", func() error {
			inbox, err := bob.Inbox(ctx, options)
			got := fmt.Sprint(inbox.UnreadTotal, ":")
			for _, item := range inbox.Conversations {
				got += fmt.Sprintf(" %s %s,", item.Name, item.Data)
			}
			if got != want {
				return errors.Join(err, fmt.Errorf("%+v: %s, want %s", options, got, want))
			}
			return nil
		})
	}

	if err := alice.Ring(ctx, client.With("c-bob"), []byte("offer")); err != nil {
		t.Fatal(err)
	}
	if e := next[*client.Signal](t, bob); string(e.Bytes) != "offer" {
		t.Errorf("%+v", e)
	}
	for _, err := range []error{bob.Mute(ctx, withAlice, time.Unix(1, 0)), bob.Unmute(ctx, client.Conversation{}), bob.Ring(ctx, client.Conversation{}, nil)} {
		if !errors.Is(err, client.ErrInvalidArgument) {
			t.Errorf("got %v, want ErrInvalidArgument", err)
		}
	}
}
