//go:build linux

package messaging

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Contacts, posts, views and the count of lookups are the same at every node, and survive kill -9 of all.
func TestContactsAndStatusSurviveACrash(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--shards", "4")
	one, two, three := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	tokens := c.People(1, "alice", "bob", "carol")
	alice, bob, carol := tokens["alice/1"], tokens["bob/1"], tokens["carol/1"]
	expect := func(s *harness.Server, call, token, body, field, want string) {
		t.Helper()
		if got := fmt.Sprint(s.ExpectStatus(200, call, token, body)[field]); !strings.Contains(got, want) {
			t.Fatalf("%s: %s is %s, want %s", call, field, got, want)
		}
	}
	one.ExpectStatus(204, "PUT /v1/contacts/bob", alice, "")
	two.ExpectStatus(204, "PUT /v1/contacts/alice", bob, "")
	three.ExpectStatus(204, "PUT /v1/contacts/alice", carol, "")
	kept := fmt.Sprint("/v1/statuses/", one.ExpectStatus(201, "POST /v1/statuses", alice, `{"payload":"a2VwdA=="}`)["id"])
	gone := fmt.Sprint("/v1/statuses/", two.ExpectStatus(201, "POST /v1/statuses", alice, `{"payload":"Z29uZQ=="}`)["id"])
	three.ExpectStatus(204, "DELETE "+gone, alice, "")
	two.ExpectStatus(204, "POST "+kept+"/views", bob, "")
	skipNearMidnight(t)
	expect(one, "POST /v1/contacts/lookup", carol, harness.LookupBody(0, 996, "bob", "Bob", "bob"), "users", "[bob]")

	for _, s := range c.Nodes {
		s.Kill()
	}
	for _, s := range c.Nodes {
		s.Start()
	}
	for _, s := range c.Nodes {
		s.WaitReady()
	}
	c.AwaitReplicated()
	expect(three, "GET /v1/contacts", alice, "", "contacts", "[bob]")
	expect(one, "GET /v1/statuses", bob, "", "statuses", "payload:a2VwdA==")
	expect(two, "GET /v1/statuses", carol, "", "statuses", "[]")
	expect(three, "GET "+kept+"/views", alice, "", "users", "[bob]")
	one.ExpectStatus(404, "POST "+gone+"/views", bob, "")
	one.ExpectStatus(404, "POST "+kept+"/views", carol, "")

	known := two.ExpectStatus(429, "POST /v1/contacts/lookup", carol, harness.LookupBody(1000, 1001, "alice", "carol"))
	unknown := three.ExpectStatus(429, "POST /v1/contacts/lookup", carol, harness.LookupBody(1000, 1003))
	if known["detail"] != unknown["detail"] || known["users"] != nil {
		t.Errorf("refusals differ: %v, %v", known, unknown)
	}
	expect(three, "POST /v1/contacts/lookup", carol, harness.LookupBody(0, 997, "alice"), "users", "[alice]")
	one.ExpectStatus(429, "POST /v1/contacts/lookup", carol, harness.LookupBody(1000, 1001))
}

// A change to a user's contact list immediately changes who can see that user's presence. A new account that reuses the
// name of a deleted contact cannot see the presence.
func TestContactListDecidesPresence(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4")
	watch := func(token string, online bool) *harness.Listener {
		l := s.Listener(token)
		l.Write(`{"ref":2,"watch":{"users":["alice"]}}`)
		l.ExpectPresence(online)
		return l
	}
	alice, bob := s.CreateUser("alice"), s.CreateUser("bob")
	s.ExpectStatus(200, "PATCH /v1/users/alice", alice, `{"privacy":{"lastSeen":"CONTACTS"}}`)
	s.Listener(alice)
	watcher := watch(bob, false)
	for _, method := range []string{"PUT", "DELETE", "PUT"} {
		s.ExpectStatus(204, method+" /v1/contacts/bob", alice, "")
		watcher.ExpectPresence(method == "PUT")
	}
	s.Ctl("user", "delete", "bob", "--yes")
	bob = s.CreateUser("bob")
	if got := fmt.Sprint(s.ExpectStatus(200, "GET /v1/contacts", alice, "")["contacts"]); got != "[]" {
		t.Errorf("contacts: %s", got)
	}
	watcher = watch(bob, false)
	s.ExpectStatus(204, "PUT /v1/contacts/bob", alice, "")
	watcher.ExpectPresence(true)
}

// Once a user has reached the daily lookup limit, key requests reveal nothing about strangers. The user can still get
// the keys of known users, such as contacts and members of a shared group.
func TestKeysOfStrangersCountAsLookups(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4", "--rate-requests", "100000/100000")
	members := strings.Fields("m1 m2 m3 m4 m5 m6 m7 m8 m9 alice")
	tokens := s.People(1, append(strings.Fields("owner writer friend subscriber early stranger"), members...)...)
	alice := tokens["alice/1"]
	group := fmt.Sprint(s.ExpectStatus(201, "POST /v1/groups", tokens["owner/1"], harness.JSON(map[string]any{"members": members}))["group"])
	for _, user := range append([]string{"owner"}, members...) {
		harness.Eventually(t, user+" has the group", func() error {
			if _, list := s.REST("GET /v1/groups", tokens[user+"/1"], ""); !strings.Contains(fmt.Sprint(list), group) {
				return fmt.Errorf("its groups are %v", list)
			}
			return nil
		})
	}
	s.ExpectStatus(201, "POST /v1/groups", tokens["owner/1"], `{"type":"CHANNEL","members":["alice","subscriber"]}`)
	s.ExpectStatus(204, "PUT /v1/contacts/friend", alice, "")
	if status, out := s.REST("POST /v1/messages", tokens["writer/1"], fmt.Sprintf(`{"id":%q,"to":{"user":"alice"},"payload":"aGk="}`, harness.NewID())); status >= 300 {
		t.Fatal(out)
	}
	skipNearMidnight(t)
	s.ExpectStatus(200, "POST /v1/identities", alice, `{"users":["early"]}`)
	s.ExpectStatus(204, "PUT /v1/contacts/guess", alice, "")
	s.ExpectStatus(201, "POST /v1/groups", alice, `{"members":["no1","no2"]}`)
	for range 2 {
		if got := harness.JSON(s.ExpectStatus(200, "POST /v1/contacts/lookup", alice, harness.LookupBody(0, 999, "*100#"))); got != `{"invalid":["*100#"],"users":[]}` {
			t.Errorf("the address book gives %s", got)
		}
	}
	for _, call := range []string{"POST /v1/identities", "POST /v1/prekeys/claim"} {
		for _, known := range [][]string{members, {"owner"}, append([]string{"writer", "friend", "early"}, members...)} {
			s.ExpectStatus(200, call, alice, harness.LookupBody(0, 0, known...))
		}
		for _, user := range []string{"stranger", "nobody", "subscriber", "guess"} {
			// Released SDKs send plaintext after a refusal that is not retryable.
			if got := s.ExpectStatus(429, call, alice, harness.LookupBody(0, 0, "m1", user)); got["reason"] != "too_many_lookups" || got["retryable"] != true {
				t.Errorf("%s for %s: %v", call, user, got)
			}
		}
	}
	s.ExpectStatus(201, "POST /v1/groups", alice, `{"members":["stranger","no3","no4"]}`)
	s.ExpectStatus(201, "POST /v1/groups", alice, `{"members":["stranger","subscriber","typo"],"encrypted":true}`)
}

// skipNearMidnight skips the rest of a test that a new day's limits would spoil.
func skipNearMidnight(t *testing.T) {
	if now := time.Now().UTC(); now.Add(2*time.Minute).Day() != now.Day() {
		t.Skip("the day is about to end")
	}
}

// A call that protects against a user, such as a block, must take effect even if the id has the wrong letter case. The
// call must not fail either, because released programs expect it to succeed.
func TestOtherCaseNamesTheSameUser(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4")
	alice := s.CreateUser("alice")
	harness.Register(t, s, "Chief", "correct horse")
	group := fmt.Sprint(s.ExpectStatus(201, "POST /v1/groups", alice, `{"members":["Chief"]}`)["group"])
	s.ExpectStatus(204, "PUT /v1/contacts/Chief", alice, "")
	s.ExpectStatus(201, "POST /v1/statuses", alice, `{"payload":"aGk=","only":["chief"]}`)
	blocks, members := "/v1/users/alice/blocks", "/v1/groups/"+group+"/members"
	for _, step := range []struct {
		method, list, rest, text string
		listed                   bool
	}{
		{"PUT", blocks, "/chief", "Chief", true},
		{"DELETE", blocks, "/CHIEF", "Chief", false},
		{"PUT", blocks, "/ALICE", "alice", false},
		{"PUT", "/v1/conversations", "/CHIEF/mute", "Chief] muted:true", true},
		{"DELETE", "/v1/conversations", "/user:chief/mute", "muted:true", false},
		{"PUT", "/v1/contacts", "/chief", "chief", true},
		{"DELETE", "/v1/contacts", "/chief", "[Chief]", true}, // the exact entry goes first
		{"DELETE", "/v1/contacts", "/CHIEF", "Chief", false},
		{"DELETE", members, "/nobody", "Chief", true},
		{"DELETE", members, "/chief", "Chief", false},
	} {
		s.ExpectStatus(204, step.method+" "+step.list+step.rest, alice, "")
		if got := fmt.Sprint(s.ExpectStatus(200, "GET "+step.list, alice, "")); strings.Contains(got, step.text) != step.listed {
			t.Errorf("%v: %s", step, got)
		}
	}
	for _, conversation := range []string{"user:Chief", "group:" + group} {
		s.ExpectStatus(204, "PUT /v1/conversations/"+conversation+"/mute", alice, "")
		s.ExpectStatus(204, "POST /v1/conversations/"+conversation+"/dismiss", alice, `{"orders":["1"]}`)
	}
}
