package chat

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// The terminal keeps the history of an evicted device, until the owner erases that from another device.
func TestHistoryOfAnEvictedDevice(t *testing.T) {
	url, _ := startNode(t)
	alice := newPerson(t, url, "alice")
	alice.o.noEncryption = true // the server spares the last device that can read encrypted chats
	session := alice.sit()
	session.until("alice is online", session.settled)
	session.leave()

	var owner *client.Client
	for range 10 {
		c, err := client.Open(t.Context(), client.Config{URL: url, User: "alice", Password: alice.o.password, ReplaceOldest: true})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		owner = c
	}
	// start runs the terminal without a password, and returns the error of a look at the history.
	start := func() error {
		t.Helper()
		flow := &loginFlow{console: newConsole(strings.NewReader(""), nil, nil), state: alice.state, given: options{server: url, user: "alice", noEncryption: true}}
		a, sdk, err := flow.enter(t.Context())
		if err == nil { // the login does not wait long for a busy server
			err = errors.Join(sdk.Receive(t.Context(), func(context.Context, client.Event) error { return nil }), sdk.Close())
		}
		if !errors.Is(err, client.ErrUnlinked) && !errors.Is(err, client.ErrUnauthenticated) {
			t.Fatal(err)
		}
		_, err = os.Stat(a.history())
		return err
	}

	for range 2 {
		if err := start(); err != nil {
			t.Fatalf("the history after the eviction: %v", err)
		}
	}
	if err := owner.ChangePasswordAndLogoutOthers(t.Context(), alice.o.password, "another password"); err != nil {
		t.Fatal(err)
	}
	if err := start(); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("the history after the erasure: %v", err)
	}
}
