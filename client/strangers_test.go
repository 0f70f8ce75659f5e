package client_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
)

// Beyond the daily limit of lookups, a message to a stranger fails. It neither goes out in plaintext
// nor holds back the messages whose recipients are looked up in the same call.
func TestStrangerBeyondTheLimitOfLookups(t *testing.T) {
	t.Parallel()
	if now := time.Now().UTC(); now.Add(5*time.Minute).Day() != now.Day() {
		t.Skip("the day is about to end")
	}
	n := newNode(t)
	alice, bob := openSecure(t, n.person("alice")), openSecure(t, n.person("bob"))
	ids := []string{"bob"}
	for len(ids) < 1000 {
		ids = append(ids, fmt.Sprint("u", len(ids)))
	}
	_, err := alice.LookupUsers(alice.context(), ids...)
	alice.check(err)
	if _, err := alice.Send(alice.context(), client.Draft{To: client.With("stranger"), Payload: []byte("hi")}); !errors.Is(err, client.ErrFailedPrecondition) {
		t.Fatalf("to a stranger: %v", err)
	}

	alice.check(errors.Join(alice.AddContact(t.Context(), "bob"), alice.AddContact(t.Context(), "nobody")))
	if _, err := alice.PostStatus(alice.context(), client.StatusDraft{Payload: []byte("hi")}); err != nil {
		t.Fatalf("a status post, with a contact that has no account: %v", err)
	}

	n.kill() // so that both messages wait for one call
	for _, to := range []string{"stranger", "bob"} {
		_, err := alice.Queue(t.Context(), client.Draft{To: client.With(to), Payload: []byte("hi")})
		alice.check(err)
	}
	alice.reopen()
	n.start()
	bob.expect("encrypted hi")
}
