//go:build linux

package openapi

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/openapitest"
)

func isServerCall(c *openapitest.Call) bool { return strings.HasPrefix(c.Path, "/v1/server/") }

// serverAPI walks the calls of a backend. It has a server of its own, with small mailboxes.
func (w *walk) serverAPI(t *testing.T) {
	defer func(was *harness.Server) { w.Server = was }(w.Server)
	w.Server = startWalkServer(t, "--shards", "4", "--mailbox-entries", "8")
	key := w.Server.APIKey()
	ask := func(want int, call, body string, headers ...string) map[string]any {
		t.Helper()
		return w.Ask(t, want, strings.Replace(call, " ", " /v1/server", 1), key, body, headers...)
	}

	bodies := map[string]string{
		"serverJoinGroup": `{"user":"bob","code":"x"}`, "serverCreateGroup": `{"owner":"nobody"}`,
		"serverPutGroupKey": `{"owner":"nobody"}`, "serverTyping": `{"from":"nobody","conversation":{"user":"bob"}}`,
		"serverSend": fmt.Sprintf(`{"id":%q,"from":"nobody","to":{"user":"bob"}}`, harness.NewID()),
	}
	queries := map[string]string{"serverGroupReceipts": "?order=1", "serverListGroups": "?user=nobody"}
	ask(201, "PUT /users/bob", "")
	for _, c := range w.Witness.Spec.Calls {
		if !isServerCall(c) || isServerMediaCall(c) || c.Name == "serverResolveReport" {
			continue
		}
		line := w.line(c) + queries[c.Name]
		if c.Op.Responses.Status(404) != nil {
			w.Ask(t, 404, line, key, bodies[c.Name])
		}
		if c.Body() != nil {
			w.Ask(t, 413, line, key, `{"x":"`+strings.Repeat("x", 600<<10)+`"}`)
		}
		if strings.Contains(c.Path, "{") {
			w.Ask(t, 400, strings.NewReplacer("alice", "g_x", "g_x", "alice", "group-keys/", "group-keys/%00").Replace(line), key, bodies[c.Name])
		} else {
			w.Ask(t, 400, w.line(c)+"?limit=0", key, "")
		}
	}

	ask(201, "PUT /users/alice", `{"name":"Alice","password":"correct horse"}`)
	ask(200, "PUT /users/alice", `{"name":""}`)
	token := fmt.Sprint(ask(201, "POST /users/alice/devices", `{"deviceName":"phone","replaceOldest":true}`)["token"])
	ask(201, "POST /users/alice/devices/1/tokens", "")
	ask(200, "GET /users/alice", "")
	ask(200, "GET /users?after=&limit=1", "")

	id := fmt.Sprint(ask(201, "POST /groups", `{"owner":"alice","members":["nobody"]}`, "Idempotency-Key: once")["group"])
	group := " /groups/" + id
	code := fmt.Sprint(ask(201, "POST"+group+"/invites", `{"ttl":"1h"}`)["code"])
	ask(403, "POST"+group+"/join", bodies["serverJoinGroup"])
	ask(204, "DELETE"+group+"/members/bob?ban=true", "")
	ask(403, "POST"+group+"/join", fmt.Sprintf(`{"user":"bob","code":%q}`, code))
	ask(200, "GET"+group+"/bans", "")
	ask(200, "GET"+group+"/invites", "")
	ask(204, "DELETE"+group+"/bans/bob", "")
	ask(204, "POST"+group+"/join", fmt.Sprintf(`{"user":"bob","code":%q}`, code))
	ask(204, "DELETE"+group+"/invites/"+code, "")
	ask(204, "PUT"+group+"/members/bob", `{"role":"ADMIN"}`)
	ask(200, "PATCH"+group, `{"name":"Team"}`)
	sent := ask(200, "POST /messages", fmt.Sprintf(`{"from":"bob","to":{"group":%q},"payload":"aGk="}`, id), "Idempotency-Key: any text")
	for _, path := range []string{"", "/members", "/messages", fmt.Sprint("/receipts?order=", sent["order"])} {
		ask(200, "GET"+group+path, "")
	}
	ask(200, "GET /groups?user=alice", "")
	ask(204, "DELETE"+group+"/members/bob", "")
	ask(200, "POST"+group+"/members", `{"users":["bob","nobody"]}`)
	ask(204, "DELETE"+group, "")

	ask(200, "PUT /users/bob", `{"bot":true,"about":"a","picture":"p","data":{"a":[1]}}`)
	ask(200, "GET /users/bob", "")
	ask(201, "PUT /group-keys/order:1", `{"owner":"alice","data":{"a":[1]}}`)
	ask(200, "PUT /group-keys/order:1", `{"owner":"alice"}`)
	ask(200, "GET /group-keys/order:1", "")
	draft := fmt.Sprintf(`{"from":"alice","conversation":{"user":"bob"},"id":%q,"draft":"Hel"}`, harness.NewID())
	ask(204, "POST /typing", draft)

	for _, want := range []int{200, 200, 507} {
		ask(want, "POST /messages", fmt.Sprintf(`{"id":%q,"from":"alice","to":{"user":"bob"},"payload":"aGk="}`, harness.NewID()))
	}
	w.Ask(t, 200, "GET /v1/messages", token, "") // copies from device 0

	ask(204, "PUT /users/alice/ban", "")
	ask(403, "POST /users/alice/devices", "")
	ask(403, "POST /users/alice/devices/1/tokens", "")
	ask(403, "POST /typing", draft)
	ask(403, "PUT /group-keys/order:2", `{"owner":"alice"}`)
	ask(403, "POST /groups", `{"owner":"alice"}`)
	ask(403, "POST /messages", `{"from":"alice","to":{"user":"bob"}}`, "Idempotency-Key: banned")
	ask(204, "DELETE /users/alice/ban", "")
	ask(204, "DELETE /users/alice/devices/1", "")
	ask(202, "POST /users/alice/purge", "")
	ask(200, "GET /users/alice/purge", "")
	ask(204, "DELETE /users/alice", "")

	w.Server.Stop()
	w.Server.Extra = []string{"--rate-server", "1/1", "--failures-per-address", "1000000"}
	w.Server.Restart()
	w.serverOften(t, key)
}

// serverOften exceeds the rate of a key in every call. The calls run together, because each
// refusal is delayed.
func (w *walk) serverOften(t *testing.T, key string) {
	var running sync.WaitGroup
	for _, c := range w.Witness.Spec.Calls {
		if isServerCall(c) {
			client := w.Client()
			running.Go(func() {
				for n := 0; n < 10 && w.Witness.Seen(c.Name, 429) == 0; n++ {
					w.Try(t, client, w.line(c), key, "")
				}
				for n := 0; n < 10 && c.Op.Responses.Status(423) != nil && w.Witness.Seen(c.Name, 423) == 0; n++ {
					w.Try(t, client, w.line(c), key, "", harness.TusVersion)
				}
			})
		}
	}
	running.Wait()
}

// addServerPools gives the backend users of its own, so that it cannot lock alice or bob out.
func (f *fuzz) addServerPools() {
	f.apiKey = f.server.APIKey()
	users := []string{"carol", "dave", "erin"}
	for _, user := range users {
		f.walk.Ask(f.t, 201, "PUT /v1/server/users/"+user, f.apiKey, "")
		f.walk.Ask(f.t, 201, "POST /v1/server/users/"+user+"/devices", f.apiKey, "")
	}
	for _, c := range f.spec.Calls {
		if strings.HasPrefix(c.Path, "/v1/server/users/") {
			f.pools[c.Name+".id"] = users
		}
	}
	f.pools["from"], f.pools["owner"], f.pools["serverSend.id"] = users, users, nil
	f.pools["typing.id"], f.pools["serverTyping.id"] = nil, nil
	f.pools["serverListUsers.after"], f.pools["serverListMembers.after"], f.pools["serverListGroups.after"] = users, users, []string{"g_m"}
}

// tokenFor returns what opens a call.
func (f *fuzz) tokenFor(c *openapitest.Call) string {
	if isServerCall(c) {
		return f.apiKey
	}
	return f.alice
}
