//go:build linux

package messaging

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

func linkByBackend(b harness.Backend, user string) (token string) {
	b.T.Helper()
	return fmt.Sprint(b.Call(201, "POST /users/"+user+"/devices", `{"deviceName":"phone"}`)["token"])
}

// A backend works through any node. Its retries send nothing twice after a failover, and a
// revocation also holds on a node that was paused meanwhile.
func TestServerAPIOnACluster(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--shards", "4", "--registration", "closed")
	c.People(1, "operator")
	key := c.Nodes[1].APIKey()
	first, second, third := c.Nodes[0].Backend(t, key), c.Nodes[1].Backend(t, key), c.Nodes[2].Backend(t, key)
	users := []string{"alice", "bob", "carol", "dave", "erin", "frank"} // in several shards
	third.AddUsers(users...)
	first.AddUsers("shop")
	group := fmt.Sprint(first.Call(201, "POST /groups", `{"owner":"shop","members":["alice"]}`, "Idempotency-Key: team")["group"])
	shop := c.Nodes[2].GroupDevice(t, linkByBackend(first, "shop")).ByWebSocket()
	ids := map[string]any{}
	for _, to := range append(users, group) {
		ids[to] = first.Send(200, "shop", to, "welcome, "+to)["id"]
	}
	shop.Expect(group, "1 created", "2 shop: welcome, "+group)
	shop.Gets(" /v1/messages?conversation=user:frank", `"from":{"user":"shop"}`)
	checkGroupKeys(t, first, second, third)
	checkDataAndDrafts(t, first, c.Nodes[1])

	c.Nodes[0].Kill()
	for to, id := range ids {
		if again := second.Send(200, "shop", to, "welcome, "+to); again["duplicate"] != true || again["id"] != id {
			t.Errorf("the retry for %s got %v, and the first call the id %v", to, again, id)
		}
	}
	if again := third.Call(201, "POST /groups", `{"owner":"shop"}`, "Idempotency-Key: team"); again["group"] != group {
		t.Errorf("the retry created %v beside %s", again, group)
	}
	third.Send(200, "shop", "alice", "second")
	alice := c.Nodes[1].GroupDevice(t, linkByBackend(third, "alice")).ByWebSocket()
	alice.Expect(harness.DirectMessages, "1 shop: welcome, alice", "2 shop: second")
	alice.Expect(group, "1 created", "2 shop: welcome, "+group)

	c.Nodes[0].Restart()
	first.Call(200, "GET /users/alice", "")
	pause := func(signal syscall.Signal) {
		if err := c.Nodes[0].Process.Process.Signal(signal); err != nil {
			t.Fatal(err)
		}
	}
	pause(syscall.SIGSTOP)
	harness.Eventually(t, "the key is revoked", func() error {
		_, err := c.Nodes[1].Operator([]string{"api-key", "revoke", key})
		return err
	})
	pause(syscall.SIGCONT)
	for i, b := range []harness.Backend{first, second, third} {
		b.Call(401, "GET /users/alice", "")
		if strings.Contains(c.Nodes[i].Logged(), key) {
			t.Errorf("node %d has logged the key", i+1)
		}
	}
}

// What a backend can do with keys, users and groups, and what it cannot.
func TestServerAPI(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4")
	key := s.APIKey()
	b := s.Backend(t, key)
	b.AddUsers("alice", "bob", "carol", "dave")
	token := linkByBackend(b, "alice")

	t.Run("keys", func(t *testing.T) {
		s.ExpectStatus(401, "GET /v1/server/users", token, "")
		s.ExpectStatus(401, "GET /v1/devices", key, "")
		if _, _, err := s.Hello(key); err == nil {
			t.Error("an API key opened a session")
		}
		list, err := s.Operator([]string{"api-key", "list"})
		if id := strings.Split(key, "_")[1]; err != nil || !strings.Contains(list, id) || !strings.Contains(list, "backend") || strings.Contains(list, key) {
			t.Errorf("api-key list: %v\n%s", err, list)
		}
		s.CtlFails("no API key", "api-key", "revoke", "typo")
	})

	t.Run("users", func(t *testing.T) {
		b.Call(200, "PUT /users/bob", `{"name":"Bob"}`)
		s.ExpectStatus(401, "POST /v1/devices", "", harness.Credentials("bob", harness.Password))
		b.Call(200, "PUT /users/bob", fmt.Sprintf(`{"password":%q}`, harness.Password))
		s.ExpectLogin("bob", harness.Password, "bob")
		if bob := b.Call(200, "GET /users/bob", ""); bob["name"] != "Bob" || bob["hasPassword"] != true {
			t.Errorf("bob is %v", bob)
		}
		b.Call(409, "PUT /users/Bob", "")

		b.Call(204, "PUT /users/bob/ban", "")
		b.Call(403, "POST /users/bob/devices", "")
		b.Call(403, "POST /users/bob/devices/1/tokens", "")
		b.Send(403, "bob", "alice", "banned")
		b.Call(204, "DELETE /users/bob/ban", "")
		renewed := fmt.Sprint(b.Call(201, "POST /users/bob/devices/1/tokens", "")["token"])
		s.ExpectStatus(204, "PUT /v1/users/bob/blocks/alice", renewed, "")
		b.Call(204, "DELETE /users/bob/devices/1", "")
		s.ExpectStatus(401, "GET /v1/devices", renewed, "")
	})

	t.Run("groups", func(t *testing.T) {
		alice := s.GroupDevice(t, token).ByWebSocket()
		id := fmt.Sprint(b.Call(201, "POST /groups", `{"owner":"alice","members":["bob"],"whoMaySend":"ADMINS","whoMayAdd":"ADMINS"}`)["group"])
		group := " /groups/" + id
		b.Call(204, "PUT"+group+"/members/carol", `{"role":"ADMIN"}`)
		b.Send(403, "bob", id, "from a member")
		b.Send(403, "dave", id, "from a stranger")
		b.Send(200, "carol", id, "from an admin")
		b.Call(200, "PATCH"+group, `{"name":"Team"}`)
		b.Call(204, "POST"+group+"/join", fmt.Sprintf(`{"user":"dave","code":%q}`, b.Call(201, "POST"+group+"/invites", "")["code"]))
		b.Call(204, "PUT"+group+"/members/bob", `{"role":"OWNER"}`)
		b.Call(204, "DELETE"+group+"/members/bob", "")
		alice.Expect(id, "1 created", "2 added carol", "3 carol: from an admin", "4 updated Team", "5 dave added dave",
			"6 alice roleChanged bob=OWNER alice=ADMIN", "7 removed bob", "8 roleChanged alice=OWNER")
		alice.Ack()
		harness.Eventually(t, "the backend sees who has the message", func() error {
			if got := harness.JSON(b.Call(200, "GET"+group+"/receipts?order=3", "")); got != `{"delivered":["alice"],"read":[]}` {
				return errors.New(got)
			}
			return nil
		})
		if list := harness.JSON(b.Call(200, "GET /groups?user=carol", "")); !strings.Contains(list, `"role":"ADMIN"`) {
			t.Errorf("carol's groups are %s", list)
		}

		channel := fmt.Sprint(b.Call(201, "POST /groups", `{"owner":"alice","type":"CHANNEL","members":["bob"]}`)["group"])
		b.Call(204, "PUT /groups/"+channel+"/members/bob", `{"role":"OWNER"}`)
		b.Send(200, "bob", channel, "a post")
		if got := harness.JSON(b.Call(200, "GET /groups/"+channel+"/members", "")["members"]); got != `[{"role":"ADMIN","user":"alice"},{"role":"OWNER","user":"bob"}]` {
			t.Errorf("the channel has %s", got)
		}
	})
}
