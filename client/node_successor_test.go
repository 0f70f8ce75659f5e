package client_test

import (
	"errors"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// A store's next device takes over its queue, so it must not forget that a contact had keys.
func TestNextDeviceKeepsPinnedKeys(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	cfg, bobs := n.person("alice"), n.person("bob")
	cfg.Store, bobs.Store, cfg.Encrypt, bobs.Encrypt = client.NewMemoryStore(), client.NewMemoryStore(), true, true
	alice, bob := open(t, cfg), open(t, bobs)
	next[*client.Drained](t, alice)
	next[*client.Drained](t, bob)
	if err := errors.Join(alice.FlushKeys(t.Context()), bob.FlushKeys(t.Context())); err != nil {
		t.Fatal(err)
	}
	if _, err := alice.Send(t.Context(), client.Text("bob", "hello")); err != nil {
		t.Fatal(err)
	}
	// A client may stop before it has the answer to the call that ends it.
	_ = bob.DeleteAccount(t.Context(), bobs.Password)
	unlink(t, cfg, alice.Status().Self.Device)
	stopsWith(t, bob, client.ErrUnlinked)
	stopsWith(t, alice, client.ErrUnlinked)
	next[*client.Drained](t, open(t, n.person("bob"))) // a stranger without keys

	for _, run := range []string{"first", "second"} {
		if err := alice.Close(); err != nil {
			t.Fatal(err)
		}
		alice = open(t, cfg)
		_, err := alice.Send(t.Context(), client.Text("bob", "secret"))
		if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Reason != client.ReasonNoReadableDevice {
			t.Fatalf("the new device's %s run: %v, want a refusal", run, err)
		}
	}
}
