//go:build linux

package messaging

import (
	"fmt"
	"net/url"
	"slices"
	"testing"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// listConversations reads a device's list in pages of two.
func listConversations(s *harness.Server, token string) (list []string) {
	for page := map[string]any{"next": ""}; page["end"] != true; {
		page = s.ExpectStatus(200, "GET /v1/conversations?limit=2&after="+url.QueryEscape(page["next"].(string)), token, "")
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
	s := harness.StartServer(t)
	tokens := s.People(2, "alice", "bob", "+4915")
	alice, phone, tablet := tokens["alice/1"], tokens["bob/1"], tokens["bob/2"]
	send := func(token, kind, to string) {
		s.ExpectStatus(200, "POST /v1/messages", token, fmt.Sprintf(`{"id":%q,"to":{%q:%q},"payload":"aGk="}`, uuid.NewString(), kind, to))
	}
	expect := func(want ...string) {
		t.Helper()
		harness.Eventually(t, "the phone's list", func() error {
			if got := listConversations(s, phone); !slices.Equal(got, want) {
				return fmt.Errorf("%q, want %q", got, want)
			}
			return nil
		})
		if got := listConversations(s, tablet); !slices.Equal(got, want) {
			t.Fatalf("the tablet has %q, want %q", got, want)
		}
	}
	expect()

	group := fmt.Sprint(s.ExpectStatus(201, "POST /v1/groups", alice, `{"name":"team","members":["bob"]}`)["group"])
	send(alice, "group", group)
	expect(group + " 1 false")
	send(alice, "user", "bob")
	send(alice, "user", "bob")
	expect("alice 2 false", group+" 1 false")
	send(phone, "user", "+4915")
	expect("+4915 0 false", "alice 2 false", group+" 1 false")

	s.ExpectStatus(204, "POST /v1/messages/read", tablet, `{"conversation":{"user":"alice"},"order":"1"}`)
	s.ExpectStatus(204, "PUT /v1/conversations/+4915/mute", tablet, "")
	s.ExpectStatus(204, "PUT /v1/conversations/"+group+"/mute", phone, `{"until":"2999-01-01T00:00:00Z"}`)
	send(tablet, "group", group)
	expect(group+" 1 true", "+4915 0 true", "alice 1 false")

	s.Kill()
	s.Restart()
	expect(group+" 1 true", "+4915 0 true", "alice 1 false")
	s.ExpectStatus(204, "DELETE /v1/conversations/%2B4915/mute", phone, "")
	expect(group+" 1 true", "+4915 0 false", "alice 1 false")
}

// A shop's user has only REST, and a page that shows the inbox and then a chat.
func TestInboxInOneRequest(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--history", "forever", "--users-cannot", "look-up")
	key := s.APIKey()
	shop := s.Backend(t, key)
	for _, user := range []string{"alice", "bob", "stranger"} {
		shop.Call(201, "PUT /users/"+user, fmt.Sprintf(`{"name":"%s A.","picture":"%[1]s.png","data":{"vip":true}}`, user))
	}
	bob := linkByBackend(shop, "bob")
	expect := func(query, want string) {
		t.Helper()
		harness.Eventually(t, "the inbox", func() error {
			if got := inboxText(s.ExpectStatus(200, "GET /v1/conversations?"+query, bob, "")); got != want {
				return fmt.Errorf("%s: %s, want %s", query, got, want)
			}
			return nil
		})
	}

	s.ExpectStatus(204, "PUT /v1/conversations/stranger/mute", bob, "")
	s.ExpectStatus(204, "PUT /v1/conversations/alice/mute", bob, "")
	shop.Send(200, "alice", "bob", "hi")
	group := fmt.Sprint(shop.Call(201, "POST /groups", `{"owner":"alice","members":["bob"],"name":"Bike","icon":"bike.png","data":{"n":1}}`)["group"])
	shop.Send(200, "alice", group, "one")
	shop.Send(200, "alice", group, "two")

	const bike, alice = "[2 Bike bike.png map[n:1]]", "[1 alice A. alice.png map[vip:true]]"
	expect("details=true", "3 true "+bike+alice+"[0]") // the rule hides the stranger
	expect("details=true&unread=true", "3 true "+bike+alice)
	expect("unread=true&limit=1", "3 false [2]")
	if got := inboxText(shop.Call(200, "GET /users/bob/conversations?details=true&unread=true", "")); got != "3 true "+bike+alice {
		t.Errorf("the backend got %s", got)
	}

	// A read may follow a send at once, before the message has reached the reader's shard.
	read := func(status int, order any) {
		t.Helper()
		s.ExpectStatus(status, "POST /v1/messages/read", bob, fmt.Sprintf(`{"conversation":{"group":%q},"order":"%v"}`, group, order))
	}
	read(204, shop.Send(200, "alice", group, "three")["order"])
	read(400, 99)
	expect("unread=true", "1 true [1]")

	shop.Send(200, "alice", group, "four")
	s.ExpectStatus(204, "DELETE /v1/conversations/"+group+"/messages", bob, "")
	s.ExpectStatus(204, "DELETE /v1/conversations/alice/messages", bob, "")
	s.Kill()
	s.Restart()
	shop.Send(200, "alice", group, "five")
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
	c := harness.StartCluster(t, 3, "--shards", "4")
	s := c.Nodes[0]
	shop := s.Backend(t, s.APIKey())
	for _, user := range []string{"alice", "bob", "carol"} {
		shop.Call(201, "PUT /users/"+user, "{}")
	}
	alice, bob, carol := linkByBackend(shop, "alice"), linkByBackend(shop, "bob"), linkByBackend(shop, "carol")
	read := func(token, kind, peer string, order any) {
		s.ExpectStatus(204, "POST /v1/messages/read", token, fmt.Sprintf(`{"conversation":{%q:%q},"order":"%v"}`, kind, peer, order))
	}
	expect := func(want string) { // of the newest conversation
		t.Helper()
		for _, n := range c.Nodes {
			harness.Eventually(t, "the receipt", func() error {
				list := n.ExpectStatus(200, "GET /v1/conversations?details=true", alice, "")["conversations"].([]any)
				if len(list) == 0 || fmt.Sprint(list[0].(map[string]any)["receipt"]) != want {
					return fmt.Errorf("%v, want %s", list, want)
				}
				return nil
			})
		}
	}

	group := fmt.Sprint(shop.Call(201, "POST /groups", `{"owner":"alice","members":["bob","carol"],"name":"team"}`)["group"])
	order := shop.Send(200, "alice", group, "to all")["order"]
	read(bob, "group", group, order)
	expect("<nil>")
	read(carol, "group", group, order)
	alice = linkByBackend(shop, "alice")
	expect(fmt.Sprintf("map[deliveredUpTo:%v readUpTo:%[1]v]", order))

	read(bob, "user", "alice", shop.Send(200, "alice", "bob", "one")["order"])
	s.ExpectStatus(204, "PUT /v1/users/bob/blocks/alice", bob, "")
	s.ExpectStatus(200, "POST /v1/messages", alice, fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":"aGk="}`, uuid.NewString()))
	expect("map[deliveredUpTo:1 readUpTo:1]") // the block does not show
	s.ExpectStatus(204, "DELETE /v1/users/bob/blocks/alice", bob, "")
	read(bob, "user", "alice", shop.Send(200, "alice", "bob", "three")["order"])
	expect("map[deliveredUpTo:3 readUpTo:3 undelivered:[map[first:2 last:2]]]")

	// The name's next owner learns nothing.
	shop.Call(204, "DELETE /users/alice", "")
	shop.Call(201, "PUT /users/alice", "{}")
	alice = linkByBackend(shop, "alice")
	s.ExpectStatus(204, "PUT /v1/conversations/bob/mute", alice, "")
	expect("<nil>")
}
