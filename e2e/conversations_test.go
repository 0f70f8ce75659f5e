//go:build e2e

package e2e

import (
	"fmt"
	"net/url"
	"slices"
	"testing"

	"github.com/google/uuid"
)

// conversations reads a device's list in pages of two.
func (s *server) conversations(token string) (list []string) {
	for page := map[string]any{"next": ""}; page["end"] != true; {
		page = s.expectStatus(200, "GET /v1/conversations?limit=2&after="+url.QueryEscape(page["next"].(string)), token, "")
		for _, item := range page["conversations"].([]any) {
			c := item.(map[string]any)
			for _, id := range c["conversation"].(map[string]any) {
				list = append(list, fmt.Sprint(id, " ", c["unread"], " ", c["muted"]))
			}
		}
	}
	return list
}

// Bob's phone and tablet show one list, whichever of them acts, and also after kill -9.
func TestConversationListOnTwoDevices(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	tokens := s.people(2, "alice", "bob", "+4915")
	alice, phone, tablet := tokens["alice/1"], tokens["bob/1"], tokens["bob/2"]
	send := func(token, kind, to string) {
		s.expectStatus(200, "POST /v1/messages", token, fmt.Sprintf(`{"id":%q,"to":{%q:%q},"payload":"aGk="}`, uuid.NewString(), kind, to))
	}
	expect := func(want ...string) {
		t.Helper()
		eventually(t, "the phone's list", func() error {
			if got := s.conversations(phone); !slices.Equal(got, want) {
				return fmt.Errorf("%q, want %q", got, want)
			}
			return nil
		})
		if got := s.conversations(tablet); !slices.Equal(got, want) {
			t.Fatalf("the tablet has %q, want %q", got, want)
		}
	}
	expect()

	group := fmt.Sprint(s.expectStatus(201, "POST /v1/groups", alice, `{"name":"team","members":["bob"]}`)["group"])
	send(alice, "group", group)
	expect(group + " 1 false")
	send(alice, "user", "bob")
	send(alice, "user", "bob")
	expect("alice 2 false", group+" 1 false")
	send(phone, "user", "+4915")
	expect("+4915 0 false", "alice 2 false", group+" 1 false")

	s.expectStatus(204, "POST /v1/messages/read", tablet, `{"conversation":{"user":"alice"},"order":"1"}`)
	s.expectStatus(204, "PUT /v1/conversations/+4915/mute", tablet, "")
	s.expectStatus(204, "PUT /v1/conversations/"+group+"/mute", phone, `{"until":"2999-01-01T00:00:00Z"}`)
	send(tablet, "group", group)
	expect(group+" 1 true", "+4915 0 true", "alice 1 false")

	s.kill()
	s.restart()
	expect(group+" 1 true", "+4915 0 true", "alice 1 false")
	s.expectStatus(204, "DELETE /v1/conversations/%2B4915/mute", phone, "")
	expect(group+" 1 true", "+4915 0 false", "alice 1 false")
}

// A shop's user has only REST, and a page that shows the inbox and then a chat.
func TestInboxInOneRequest(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--history", "forever", "--users-cannot", "look-up")
	key := s.apiKey()
	shop := s.backend(t, key)
	for _, user := range []string{"alice", "bob", "stranger"} {
		shop.call(201, "PUT /users/"+user, fmt.Sprintf(`{"name":"%s A.","picture":"%[1]s.png","data":{"vip":true}}`, user))
	}
	bob := shop.link("bob")
	expect := func(query, want string) {
		t.Helper()
		eventually(t, "the inbox", func() error {
			if got := inboxText(s.expectStatus(200, "GET /v1/conversations?"+query, bob, "")); got != want {
				return fmt.Errorf("%s: %s, want %s", query, got, want)
			}
			return nil
		})
	}

	s.expectStatus(204, "PUT /v1/conversations/stranger/mute", bob, "")
	s.expectStatus(204, "PUT /v1/conversations/alice/mute", bob, "")
	shop.send(200, "alice", "bob", "hi")
	group := fmt.Sprint(shop.call(201, "POST /groups", `{"owner":"alice","members":["bob"],"name":"Bike","icon":"bike.png","data":{"n":1}}`)["group"])
	shop.send(200, "alice", group, "one")
	shop.send(200, "alice", group, "two")

	const bike, alice = "[2 Bike bike.png map[n:1]]", "[1 alice A. alice.png map[vip:true]]"
	expect("details=true", "3 true "+bike+alice+"[0]") // the rule hides the stranger
	expect("details=true&unread=true", "3 true "+bike+alice)
	expect("unread=true&limit=1", "3 false [2]")
	if got := inboxText(shop.call(200, "GET /users/bob/conversations?details=true&unread=true", "")); got != "3 true "+bike+alice {
		t.Errorf("the backend got %s", got)
	}

	// A read may follow a send at once, before the message has reached the reader's shard.
	read := func(status int, order any) {
		t.Helper()
		s.expectStatus(status, "POST /v1/messages/read", bob, fmt.Sprintf(`{"conversation":{"group":%q},"order":"%v"}`, group, order))
	}
	read(204, shop.send(200, "alice", group, "three")["order"])
	read(400, 99)
	expect("unread=true", "1 true [1]")

	shop.send(200, "alice", group, "four")
	s.expectStatus(204, "DELETE /v1/conversations/"+group+"/messages", bob, "")
	s.expectStatus(204, "DELETE /v1/conversations/alice/messages", bob, "")
	s.kill()
	s.restart()
	shop.send(200, "alice", group, "five")
	expect("unread=true", "1 true [1]")
}

// inboxText returns a page's total, its end, and each item's count and details.
func inboxText(page map[string]any) string {
	text := fmt.Sprintf("%v %v ", page["unreadTotal"], page["end"])
	for _, item := range page["conversations"].([]any) {
		c := item.(map[string]any)
		text += fmt.Sprint(slices.DeleteFunc([]any{c["unread"], c["name"], c["picture"], c["data"]}, func(v any) bool { return v == nil }))
	}
	return text
}

// A new device gets no earlier receipt, so the list has the last one, on every node. It tells no more than receipts do.
func TestClusterListsReceipts(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--shards", "4")
	s := c.nodes[0]
	shop := s.backend(t, s.apiKey())
	for _, user := range []string{"alice", "bob", "carol"} {
		shop.call(201, "PUT /users/"+user, "{}")
	}
	alice, bob, carol := shop.link("alice"), shop.link("bob"), shop.link("carol")
	read := func(token, kind, peer string, order any) {
		s.expectStatus(204, "POST /v1/messages/read", token, fmt.Sprintf(`{"conversation":{%q:%q},"order":"%v"}`, kind, peer, order))
	}
	expect := func(want string) { // of the newest conversation
		t.Helper()
		for _, n := range c.nodes {
			eventually(t, "the receipt", func() error {
				list := n.expectStatus(200, "GET /v1/conversations?details=true", alice, "")["conversations"].([]any)
				if len(list) == 0 || fmt.Sprint(list[0].(map[string]any)["receipt"]) != want {
					return fmt.Errorf("%v, want %s", list, want)
				}
				return nil
			})
		}
	}

	group := fmt.Sprint(shop.call(201, "POST /groups", `{"owner":"alice","members":["bob","carol"],"name":"team"}`)["group"])
	order := shop.send(200, "alice", group, "to all")["order"]
	read(bob, "group", group, order)
	expect("<nil>")
	read(carol, "group", group, order)
	alice = shop.link("alice")
	expect(fmt.Sprintf("map[deliveredUpTo:%v readUpTo:%[1]v]", order))

	read(bob, "user", "alice", shop.send(200, "alice", "bob", "one")["order"])
	s.expectStatus(204, "PUT /v1/users/bob/blocks/alice", bob, "")
	s.expectStatus(200, "POST /v1/messages", alice, fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":"aGk="}`, uuid.NewString()))
	expect("map[deliveredUpTo:1 readUpTo:1]") // the block does not show
	s.expectStatus(204, "DELETE /v1/users/bob/blocks/alice", bob, "")
	read(bob, "user", "alice", shop.send(200, "alice", "bob", "three")["order"])
	expect("map[deliveredUpTo:3 readUpTo:3 undelivered:[map[first:2 last:2]]]")

	// The name's next owner learns nothing.
	shop.call(204, "DELETE /users/alice", "")
	shop.call(201, "PUT /users/alice", "{}")
	alice = shop.link("alice")
	s.expectStatus(204, "PUT /v1/conversations/bob/mute", alice, "")
	expect("<nil>")
}
