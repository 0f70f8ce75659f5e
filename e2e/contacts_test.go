//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// createUser returns the token of a new user's only device.
func (s *server) createUser(user string) (token string) {
	for _, token = range s.people(1, user) {
		break
	}
	return token
}

// signUp creates a user, and returns its SDK client at this node.
func (s *server) signUp(user string) *client.Client {
	s.t.Helper()
	token := s.createUser(user)
	cfg := client.Config{URL: "http://" + s.address, TokenSource: func(context.Context) (string, error) { return token, nil }, User: user}
	c, err := client.Open(s.t.Context(), cfg)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = c.Close() })
	return c
}

func lookupBody(from, to int, more ...string) string {
	for i := from; i < to; i++ {
		more = append(more, fmt.Sprintf("%064d", i))
	}
	return compact(map[string]any{"users": more})
}

// Contacts, posts, views and the count of lookups are the same at every node, and survive kill -9 of all.
func TestContactsAndStatusSurviveACrash(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--shards", "4")
	one, two, three := c.nodes[0], c.nodes[1], c.nodes[2]
	tokens := c.people(1, "alice", "bob", "carol")
	alice, bob, carol := tokens["alice/1"], tokens["bob/1"], tokens["carol/1"]
	expect := func(s *server, call, token, body, field, want string) {
		t.Helper()
		if got := fmt.Sprint(s.expectStatus(200, call, token, body)[field]); !strings.Contains(got, want) {
			t.Fatalf("%s: %s is %s, want %s", call, field, got, want)
		}
	}
	one.expectStatus(204, "PUT /v1/contacts/bob", alice, "")
	two.expectStatus(204, "PUT /v1/contacts/alice", bob, "")
	three.expectStatus(204, "PUT /v1/contacts/alice", carol, "")
	kept := fmt.Sprint("/v1/statuses/", one.expectStatus(201, "POST /v1/statuses", alice, `{"payload":"a2VwdA=="}`)["id"])
	gone := fmt.Sprint("/v1/statuses/", two.expectStatus(201, "POST /v1/statuses", alice, `{"payload":"Z29uZQ=="}`)["id"])
	three.expectStatus(204, "DELETE "+gone, alice, "")
	two.expectStatus(204, "POST "+kept+"/views", bob, "")
	expect(one, "POST /v1/contacts/lookup", carol, lookupBody(0, 996, "bob", "Bob", "bob"), "users", "[bob]")

	for _, s := range c.nodes {
		s.kill()
	}
	for _, s := range c.nodes {
		s.start()
	}
	for _, s := range c.nodes {
		s.waitReady()
	}
	c.awaitReplicated()
	expect(three, "GET /v1/contacts", alice, "", "contacts", "[bob]")
	expect(one, "GET /v1/statuses", bob, "", "statuses", "payload:a2VwdA==")
	expect(two, "GET /v1/statuses", carol, "", "statuses", "[]")
	expect(three, "GET "+kept+"/views", alice, "", "users", "[bob]")
	one.expectStatus(404, "POST "+gone+"/views", bob, "")
	one.expectStatus(404, "POST "+kept+"/views", carol, "")

	known := two.expectStatus(429, "POST /v1/contacts/lookup", carol, lookupBody(0, 1, "alice", "bob"))
	unknown := three.expectStatus(429, "POST /v1/contacts/lookup", carol, lookupBody(0, 3))
	if known["detail"] != unknown["detail"] || known["users"] != nil {
		t.Errorf("refusals differ: %v, %v", known, unknown)
	}
	expect(three, "POST /v1/contacts/lookup", carol, lookupBody(0, 1, "alice"), "users", "[alice]")
	one.expectStatus(429, "POST /v1/contacts/lookup", carol, lookupBody(0, 1))
}

// A watcher follows the list at once, and the next owner of a contact's name sees nothing.
func TestContactListDecidesPresence(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "4")
	watch := func(token string, online bool) *listener {
		l := s.listener(token)
		l.write(`{"ref":2,"watch":{"users":["alice"]}}`)
		l.expectPresence(online)
		return l
	}
	alice, bob := s.createUser("alice"), s.createUser("bob")
	s.expectStatus(200, "PATCH /v1/users/alice", alice, `{"privacy":{"lastSeen":"CONTACTS"}}`)
	s.listener(alice)
	watcher := watch(bob, false)
	for _, method := range []string{"PUT", "DELETE", "PUT"} {
		s.expectStatus(204, method+" /v1/contacts/bob", alice, "")
		watcher.expectPresence(method == "PUT")
	}
	s.ctl("user", "delete", "bob")
	bob = s.createUser("bob")
	if got := fmt.Sprint(s.expectStatus(200, "GET /v1/contacts", alice, "")["contacts"]); got != "[]" {
		t.Errorf("contacts: %s", got)
	}
	watcher = watch(bob, false)
	s.expectStatus(204, "PUT /v1/contacts/bob", alice, "")
	watcher.expectPresence(true)
}

func TestStatusPostsInTheSDK(t *testing.T) {
	t.Parallel()
	s, ctx := startServer(t, "--shards", "4", "--rate-requests", "100000/100000"), t.Context()
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	post := func(c *client.Client, d client.StatusDraft) string {
		t.Helper()
		id, err := c.PostStatus(ctx, d)
		check(err)
		return id
	}
	expect := func(c *client.Client, want ...string) []client.StatusPost {
		t.Helper()
		posts, err := c.StatusPosts(ctx)
		if check(err); !slices.EqualFunc(posts, want, func(p client.StatusPost, id string) bool { return p.ID == id }) {
			t.Fatalf("%d posts, want %q", len(posts), want)
		}
		return posts
	}
	alice, bob, zoe := s.signUp("alice"), s.signUp("bob"), s.signUp("zoe")
	check(alice.AddContact(ctx, "bob"), zoe.AddContact(ctx, "bob"), bob.AddContact(ctx, "alice"), bob.AddContact(ctx, "zoe"))
	found, err := bob.LookupUsers(ctx, "zoe", "nobody", "alice")
	if check(err); !slices.Equal(found, []string{"zoe", "alice"}) {
		t.Errorf("found %q", found)
	}

	// One page holds neither all of Alice's payloads nor all of Bob's contacts.
	var adding sync.WaitGroup
	failures := make([]error, 1030)
	for first := range 16 {
		adding.Go(func() {
			for i := first; i < len(failures); i += 16 {
				failures[i] = bob.AddContact(ctx, fmt.Sprint("n", i))
			}
		})
	}
	adding.Wait()
	check(failures...)
	contacts, err := bob.ContactList(ctx)
	if check(err); len(contacts) != 1032 || !slices.IsSorted(contacts) {
		t.Errorf("%d contacts", len(contacts))
	}
	var all []string
	for i := range 10 {
		all = append(all, post(alice, client.StatusDraft{Kind: client.KindImage, Payload: randomFile(byte(i), 64<<10)}))
	}
	post(alice, client.StatusDraft{Payload: []byte("hidden"), Except: []string{"bob"}})
	own := post(bob, client.StatusDraft{Payload: []byte("own")})
	last := post(zoe, client.StatusDraft{Payload: []byte("chosen"), Only: []string{"bob"}})
	if p := expect(bob, append(all, own, last)...)[9]; p.User != "alice" || p.Kind != client.KindImage || !bytes.Equal(p.Payload, randomFile(9, 64<<10)) {
		t.Errorf("a post of %s, of kind %d, with %d bytes", p.User, p.Kind, len(p.Payload))
	}
	if _, err := zoe.PostStatus(ctx, client.StatusDraft{Payload: []byte("nobody"), Only: []string{}}); !errors.Is(err, client.ErrInvalidArgument) {
		t.Errorf("an empty audience: %v", err)
	}

	check(bob.ViewStatus(ctx, last), bob.ViewStatus(ctx, last), zoe.ViewStatus(ctx, last))
	viewers, err := zoe.StatusViewers(ctx, last)
	if check(err); !slices.Equal(viewers, []string{"bob"}) {
		t.Errorf("viewers: %q", viewers)
	}

	// A block hides posts in both directions, and a contact's name passes on without its place on the list.
	check(bob.Block(ctx, "alice"))
	s.ctl("user", "delete", "zoe")
	zoe = s.signUp("zoe")
	check(zoe.AddContact(ctx, "bob"))
	expect(zoe, post(zoe, client.StatusDraft{Payload: []byte("next owner")}))
	expect(bob, own)
	check(bob.DeleteStatus(ctx, own), bob.Unblock(ctx, "alice"), bob.RemoveContact(ctx, "alice"))
	expect(bob)
}
