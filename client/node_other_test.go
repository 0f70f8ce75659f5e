package client_test

import (
	"errors"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// Another server does not know the device. One start with a wrong URL must not cost the device and its keys.
func TestAnotherServerCannotUnlink(t *testing.T) {
	t.Parallel()
	home, other := newNode(t), newNode(t)
	other.person("alice")
	cfg := home.person("alice")
	phone := open(t, cfg)
	cfg.Store = client.NewMemoryStore()
	stopsAt := func(at string, want error) {
		t.Helper()
		moved := cfg
		moved.URL, moved.Password = at, ""
		c := open(t, moved)
		defer c.Close()
		stopsWith(t, c, want)
	}
	c := open(t, cfg)
	me := c.Status().Self
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}

	stopsAt(other.url(), client.ErrUnauthenticated)
	c = open(t, cfg)
	next[*client.Drained](t, c)
	if got := c.Status().Self; got != me {
		t.Fatalf("the store has the device %v, and had %v", got, me)
	}

	if err := errors.Join(c.Close(), phone.Unlink(t.Context(), me.Device)); err != nil {
		t.Fatal(err)
	}
	alias := httptest.NewServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: home.address}))
	defer alias.Close()
	stopsAt(alias.URL, client.ErrUnlinked)
}

// A node whose volume was not mounted is another server at the same URL. When the data is back,
// the device must have its keys and its queue.
func TestEmptyNodeCannotUnlink(t *testing.T) {
	t.Parallel()
	home, empty := newNode(t), newNode(t)
	empty.person("alice")
	cfg, bobs := home.person("alice"), home.person("bob")
	cfg.Store, bobs.Store, cfg.Encrypt, bobs.Encrypt = client.NewMemoryStore(), client.NewMemoryStore(), true, true
	alice, bob := open(t, cfg), open(t, bobs)
	next[*client.Drained](t, alice)
	next[*client.Drained](t, bob)
	if err := errors.Join(alice.FlushKeys(t.Context()), bob.FlushKeys(t.Context())); err != nil {
		t.Fatal(err)
	}
	me := alice.Status().Self
	home.kill()
	empty.kill()
	if _, err := alice.Queue(t.Context(), client.Text("bob", "queued")); err != nil {
		t.Fatal(err)
	}

	empty.args[slices.Index(empty.args, empty.address)], empty.address = home.address, home.address
	empty.start()
	for _, c := range []*client.Client{alice, bob} {
		stopsWith(t, c, client.ErrUnauthenticated)
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
	empty.kill()
	home.start()
	alice = open(t, cfg)
	if got := alice.Status().Self; got != me {
		t.Errorf("the store has the device %v, and had %v", got, me)
	}
	if err := next[*client.Settled](t, alice).Err; err != nil {
		t.Errorf("the queued message: %v", err)
	}
}
