//go:build e2e

package e2e

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
)

// apiKey creates a key as an operator does.
func (s *server) apiKey() string {
	s.t.Helper()
	out, err := s.operator([]string{"api-key", "create", "backend"})
	if err != nil {
		s.t.Fatalf("ctl api-key create: %v: %s", err, out)
	}
	return strings.TrimSpace(out)
}

// backend calls the server API of one node.
type backend struct {
	t    *testing.T
	rest *rest
}

func (s *server) backend(t *testing.T, key string) backend {
	c := s.client(key)
	c.base = s.url("/v1/server")
	return backend{t, c}
}

// call repeats a request while it is unavailable, and then demands the status.
func (b backend) call(want int, call, body string, headers ...string) (out map[string]any) {
	b.t.Helper()
	method, path, _ := strings.Cut(call, " ")
	eventually(b.t, call+" is decided", func() error {
		response, err := b.rest.request(b.t.Context(), method, path, body, headers...)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if out = nil; response.StatusCode != http.StatusNoContent {
			err = json.NewDecoder(response.Body).Decode(&out)
		}
		if err == nil && response.StatusCode == http.StatusServiceUnavailable {
			err = errors.New(compact(out))
		}
		if err == nil && response.StatusCode != want {
			b.t.Fatalf("%s %s: %d %v, want %d", call, body, response.StatusCode, out, want)
		}
		return err
	})
	return out
}

func (b backend) addUsers(users ...string) {
	b.t.Helper()
	for _, user := range users {
		b.call(201, "PUT /users/"+user, "")
	}
}

func (b backend) link(user string) (token string) {
	b.t.Helper()
	return fmt.Sprint(b.call(201, "POST /users/"+user+"/devices", `{"deviceName":"phone"}`)["token"])
}

// send uses the text as the Idempotency-Key.
func (b backend) send(want int, from, to, text string) map[string]any {
	b.t.Helper()
	body := fmt.Sprintf(`{"from":%q,"to":%s,"payload":%q}`, from, conversationText(to), base64.StdEncoding.EncodeToString([]byte(text)))
	return b.call(want, "POST /messages", body, "Idempotency-Key: "+text)
}

// directMessages names the direct messages in a groupDevice.
const directMessages = ""

// A backend works through any node. Its retries send nothing twice after a failover, and a
// revocation also holds on a node that was paused meanwhile.
func TestServerAPIOnACluster(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--shards", "4", "--registration", "closed")
	c.people(1, "operator")
	key := c.nodes[1].apiKey()
	first, second, third := c.nodes[0].backend(t, key), c.nodes[1].backend(t, key), c.nodes[2].backend(t, key)
	users := []string{"alice", "bob", "carol", "dave", "erin", "frank"} // in several shards
	third.addUsers(users...)
	first.addUsers("shop")
	group := fmt.Sprint(first.call(201, "POST /groups", `{"owner":"shop","members":["alice"]}`, "Idempotency-Key: team")["group"])
	shop := c.nodes[2].groupDevice(t, first.link("shop")).byWebSocket()
	ids := map[string]any{}
	for _, to := range append(users, group) {
		ids[to] = first.send(200, "shop", to, "welcome, "+to)["id"]
	}
	shop.expect(group, "1 created", "2 shop: welcome, "+group)
	shop.gets(" /v1/messages?conversation=user:frank", `"from":{"user":"shop"}`)
	checkGroupKeys(t, first, second, third)
	checkDataAndDrafts(t, first, c.nodes[1])

	c.nodes[0].kill()
	for to, id := range ids {
		if again := second.send(200, "shop", to, "welcome, "+to); again["duplicate"] != true || again["id"] != id {
			t.Errorf("the retry for %s got %v, and the first call the id %v", to, again, id)
		}
	}
	if again := third.call(201, "POST /groups", `{"owner":"shop"}`, "Idempotency-Key: team"); again["group"] != group {
		t.Errorf("the retry created %v beside %s", again, group)
	}
	third.send(200, "shop", "alice", "second")
	alice := c.nodes[1].groupDevice(t, third.link("alice")).byWebSocket()
	alice.expect(directMessages, "1 shop: welcome, alice", "2 shop: second")
	alice.expect(group, "1 created", "2 shop: welcome, "+group)

	c.nodes[0].restart()
	first.call(200, "GET /users/alice", "")
	pause := func(signal syscall.Signal) {
		if err := c.nodes[0].process.Process.Signal(signal); err != nil {
			t.Fatal(err)
		}
	}
	pause(syscall.SIGSTOP)
	eventually(t, "the key is revoked", func() error {
		_, err := c.nodes[1].operator([]string{"api-key", "revoke", key})
		return err
	})
	pause(syscall.SIGCONT)
	for i, b := range []backend{first, second, third} {
		b.call(401, "GET /users/alice", "")
		if strings.Contains(c.nodes[i].logged(), key) {
			t.Errorf("node %d has logged the key", i+1)
		}
	}
}

// What a backend can do with keys, users and groups, and what it cannot.
func TestServerAPI(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "4")
	key := s.apiKey()
	b := s.backend(t, key)
	b.addUsers("alice", "bob", "carol", "dave")
	token := b.link("alice")

	t.Run("keys", func(t *testing.T) {
		s.expectStatus(401, "GET /v1/server/users", token, "")
		s.expectStatus(401, "GET /v1/devices", key, "")
		if _, _, err := s.hello(key); err == nil {
			t.Error("an API key opened a session")
		}
		list, err := s.operator([]string{"api-key", "list"})
		if id := strings.Split(key, "_")[1]; err != nil || !strings.Contains(list, id) || !strings.Contains(list, "backend") || strings.Contains(list, key) {
			t.Errorf("api-key list: %v\n%s", err, list)
		}
		s.ctlFails("no API key", "api-key", "revoke", "typo")
	})

	t.Run("users", func(t *testing.T) {
		b.call(200, "PUT /users/bob", `{"name":"Bob"}`)
		s.expectStatus(401, "POST /v1/devices", "", credentials("bob", password))
		b.call(200, "PUT /users/bob", fmt.Sprintf(`{"password":%q}`, password))
		s.expectLogin("bob", password, "bob")
		if bob := b.call(200, "GET /users/bob", ""); bob["name"] != "Bob" || bob["hasPassword"] != true {
			t.Errorf("bob is %v", bob)
		}
		b.call(409, "PUT /users/Bob", "")

		b.call(204, "PUT /users/bob/ban", "")
		b.call(403, "POST /users/bob/devices", "")
		b.call(403, "POST /users/bob/devices/1/tokens", "")
		b.send(403, "bob", "alice", "banned")
		b.call(204, "DELETE /users/bob/ban", "")
		renewed := fmt.Sprint(b.call(201, "POST /users/bob/devices/1/tokens", "")["token"])
		s.expectStatus(204, "PUT /v1/users/bob/blocks/alice", renewed, "")
		b.call(204, "DELETE /users/bob/devices/1", "")
		s.expectStatus(401, "GET /v1/devices", renewed, "")
	})

	t.Run("groups", func(t *testing.T) {
		alice := s.groupDevice(t, token).byWebSocket()
		id := fmt.Sprint(b.call(201, "POST /groups", `{"owner":"alice","members":["bob"],"whoMaySend":"ADMINS","whoMayAdd":"ADMINS"}`)["group"])
		group := " /groups/" + id
		b.call(204, "PUT"+group+"/members/carol", `{"role":"ADMIN"}`)
		b.send(403, "bob", id, "from a member")
		b.send(403, "dave", id, "from a stranger")
		b.send(200, "carol", id, "from an admin")
		b.call(200, "PATCH"+group, `{"name":"Team"}`)
		b.call(204, "POST"+group+"/join", fmt.Sprintf(`{"user":"dave","code":%q}`, b.call(201, "POST"+group+"/invites", "")["code"]))
		b.call(204, "PUT"+group+"/members/bob", `{"role":"OWNER"}`)
		b.call(204, "DELETE"+group+"/members/bob", "")
		alice.expect(id, "1 created", "2 added carol", "3 carol: from an admin", "4 updated Team", "5 dave added dave",
			"6 alice roleChanged bob=OWNER alice=ADMIN", "7 removed bob", "8 roleChanged alice=OWNER")
		alice.ack()
		eventually(t, "the backend sees who has the message", func() error {
			if got := compact(b.call(200, "GET"+group+"/receipts?order=3", "")); got != `{"delivered":["alice"],"read":[]}` {
				return errors.New(got)
			}
			return nil
		})
		if list := compact(b.call(200, "GET /groups?user=carol", "")); !strings.Contains(list, `"role":"ADMIN"`) {
			t.Errorf("carol's groups are %s", list)
		}

		channel := fmt.Sprint(b.call(201, "POST /groups", `{"owner":"alice","type":"CHANNEL","members":["bob"]}`)["group"])
		b.call(204, "PUT /groups/"+channel+"/members/bob", `{"role":"OWNER"}`)
		b.send(200, "bob", channel, "a post")
		if got := compact(b.call(200, "GET /groups/"+channel+"/members", "")["members"]); got != `[{"role":"ADMIN","user":"alice"},{"role":"OWNER","user":"bob"}]` {
			t.Errorf("the channel has %s", got)
		}
	})
}
