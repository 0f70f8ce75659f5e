package client_test

import (
	"errors"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// Another server calls every device unlinked. One start with a wrong URL must not cost the device and its keys.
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
		moved.URL = at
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
