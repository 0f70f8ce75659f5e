package client_test

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/client"
)

func wantEncrypted(t *testing.T, err error) {
	t.Helper()
	var refusal *client.Error
	if !errors.As(err, &refusal) || refusal.Code != client.ErrFailedPrecondition || refusal.Reason != client.ReasonEncrypted {
		t.Fatalf("got %v, want the reason encrypted", err)
	}
}

func sendText(t *testing.T, c *client.Client, to client.Conversation, text string) error {
	t.Helper()
	_, err := c.Send(t.Context(), client.Draft{To: to, Payload: []byte(text)})
	return err
}

func wantTexts(t *testing.T, c *client.Client, texts ...string) {
	t.Helper()
	for _, want := range texts {
		if got := string(next[*client.Message](t, c).Payload); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

// A client without encryption writes no plaintext into a conversation that others encrypt, and asks the server seldom.
func TestPlaintextStaysOutOfEncryptedChats(t *testing.T) {
	n := newNode(t, "--rate-login", "1000/1000")
	withKeys := func(t *testing.T, cfg client.Config) *client.Client {
		t.Helper()
		cfg.Store, cfg.Encrypt = client.NewMemoryStore(), true
		c := open(t, cfg)
		_, err := c.EncryptionStatus(t.Context())
		must(t, err)
		return c
	}

	t.Run("a group takes plaintext in order until it is encrypted", func(t *testing.T) {
		ann, bobs, eve := open(t, n.person("ann")), n.person("bob"), open(t, n.person("eve"))
		bob := open(t, bobs)
		g, _, err := ann.CreateGroup(t.Context(), client.GroupDraft{Name: "Plans", Members: []string{"bob"}})
		must(t, err)
		group := client.Conversation{Group: g.ID}
		must(t, sendText(t, bob, group, "1"))
		if err := sendText(t, eve, group, "no member"); !errors.Is(err, client.ErrPermissionDenied) {
			t.Fatalf("a stranger's send: %v", err)
		}
		err = ann.AddMember(t.Context(), g.ID, "eve")
		must(t, err)
		_, err = bob.Queue(t.Context(), client.Draft{To: group, Payload: []byte("2")})
		must(t, errors.Join(err, sendText(t, bob, group, "3"), sendText(t, eve, group, "4")))

		_, err = ann.UpdateGroup(t.Context(), g.ID, client.GroupUpdate{Encrypted: new(true)})
		must(t, err)
		wantEncrypted(t, sendText(t, bob, group, "secret"))
		_, err = bob.Send(t.Context(), client.Draft{To: group, Kind: client.KindEncrypted, Payload: []byte("own ciphertext")})
		must(t, err)
		bobs.AllowPlaintext = true
		must(t, sendText(t, open(t, bobs), group, "allowed"))
		wantTexts(t, ann, "1", "2", "3", "4", "own ciphertext", "allowed")
	})

	t.Run("a direct chat is encrypted once both users have had keys", func(t *testing.T) {
		idas, jons := n.person("ida"), n.person("jon")
		withKeys(t, idas)
		idas.AllowPlaintext = true
		ida, jon, toIda := open(t, idas), open(t, jons), client.With("ida")
		must(t, sendText(t, jon, toIda, "before the keys"))
		wantTexts(t, ida, "before the keys")
		withKeys(t, jons)
		for len(next[*client.DevicesChanged](t, jon).Linked) > 0 { // the next event is that of the first keys
			continue
		}

		wantEncrypted(t, sendText(t, jon, toIda, "secret"))
		wantEncrypted(t, jon.Signal(t.Context(), toIda, []byte("secret")))
		must(t, jon.Stream(t.Context(), toIda, uuid.NewString(), "secret"))
		if typing := next[*client.Typing](t, ida); typing.Draft != "" {
			t.Errorf("the draft %q has left", typing.Draft)
		}
		g, _, err := jon.CreateGroup(t.Context(), client.GroupDraft{Name: "Only users with keys"})
		must(t, err)
		wantEncrypted(t, sendText(t, jon, client.Conversation{Group: g.ID}, "secret"))
		must(t, sendText(t, jon, client.With(n.person("bot").User), "to a user without keys"))
	})

	t.Run("a send waits while the lookup fails, and later sends cost no request", func(t *testing.T) {
		var lookups atomic.Int32
		cfg, direct := n.person("kim"), &http.Transport{}
		t.Cleanup(direct.CloseIdleConnections)
		cfg.HTTPClient = &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
			if strings.HasSuffix(r.URL.Path, "/identities") && lookups.Add(1) == 1 {
				return &http.Response{StatusCode: http.StatusBadGateway, Body: http.NoBody, Request: r}, nil
			}
			return direct.RoundTrip(r)
		})}
		kim := open(t, cfg)
		for _, user := range []string{"lea", "max", "ned"} {
			must(t, sendText(t, kim, client.With(n.person(user).User), "hello"))
		}
		if got := lookups.Load(); got != 2 {
			t.Errorf("%d lookups, want the failed one and its repetition", got)
		}
	})
}
