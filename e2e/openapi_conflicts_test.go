//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
)

// conflicts brings about the answers 409 that need a reached limit, or a server without history.
func (w *walk) conflicts(t *testing.T) {
	const devices, contacts, mutes, statuses = 10, 4096, 4096, 32
	defer func(was *server) { w.server = was }(w.server)
	w.server = startWalkServer(t, "--shards", "4", "--group-members", "2", "--rate-server", "1000000/1000000")
	tokens, key := w.server.people(devices, "alice", "bob", "carol"), w.server.apiKey()
	alice := tokens["alice/1"]

	w.ask(t, 409, "PUT /v1/server/users/ALICE", key, "")
	w.ask(t, 409, "POST /v1/server/users/alice/devices", key, "")
	w.ask(t, 409, "POST /v1/server/messages", key,
		fmt.Sprintf(`{"id":%q,"from":"alice","to":{"user":"bob"},"payloads":[{"user":"bob","device":99,"payload":"eA=="}]}`, newID()))
	w.ask(t, 409, "GET /v1/server/users/alice/conversations/bob/messages", key, "")
	w.ask(t, 409, "DELETE /v1/conversations/bob/messages", alice, "")

	w.fill(t, contacts, "PUT /v1/contacts/u%d", alice, "")
	w.ask(t, 409, "PUT /v1/contacts/bob", alice, "")
	w.ask(t, 409, "PUT /v1/server/users/alice/contacts/bob", key, "")
	w.fill(t, mutes, "PUT /v1/conversations/u%d/mute", alice, "")
	w.ask(t, 409, "PUT /v1/conversations/bob/mute", alice, "")
	for range statuses {
		w.postStatus(t, tokens["bob/1"], `{"payload":"aGk="}`)
	}
	w.ask(t, 409, "POST /v1/statuses", tokens["bob/1"], `{"payload":"aGk="}`)

	w.groupConflicts(t, key, alice, tokens["bob/1"], tokens["carol/1"])
	w.mediaConflicts(t, key, alice)
}

// groupConflicts needs a server whose groups have at most two members.
func (w *walk) groupConflicts(t *testing.T, key, alice, bob, carol string) {
	const three = `"members":["bob","carol"]}`
	w.ask(t, 409, "POST /v1/groups", alice, `{`+three)
	w.ask(t, 409, "POST /v1/server/groups", key, `{"owner":"alice",`+three)
	w.ask(t, 409, "PUT /v1/server/group-keys/three", key, `{"owner":"alice",`+three)

	group := w.createGroup(t, alice, `{"members":["bob"]}`)
	w.ask(t, 409, "POST /v1/server/groups/"+group+"/close", key, "") // without history
	const invites = 64
	var code string
	for range invites {
		code = w.invite(t, alice, group)
	}
	w.ask(t, 409, "POST /v1/groups/"+group+"/invites", bob, "")
	w.ask(t, 409, "POST /v1/groups/"+group+"/join", carol, fmt.Sprintf(`{"code":%q}`, code))
	w.ask(t, 409, "POST /v1/server/groups/"+group+"/join", key, fmt.Sprintf(`{"user":"carol","code":%q}`, code))

	channel := w.createGroup(t, alice, `{"type":"CHANNEL","members":["bob"]}`)
	for groups, token := range map[string]string{" /v1/groups/": alice, " /v1/server/groups/": key} {
		w.ask(t, 409, "PUT"+groups+group+"/members/carol", token, "")
		w.ask(t, 409, "PATCH"+groups+channel, token, `{"whoMaySend":"EVERYONE"}`)
		w.ask(t, 409, "DELETE"+groups+channel+"/members/alice", token, "")
	}
}

func (w *walk) mediaConflicts(t *testing.T, key, alice string) {
	for uploads, token := range map[string]string{"/v1/uploads": alice, "/v1/server/uploads?user=alice": key} {
		c := w.server.mediaClient(token)
		c.http = w.client()
		header, _ := c.exchange(201, "POST", uploads, "", tusVersion, tusLength(2))
		c.exchange(409, "PATCH", header.Get("Location"), "x", tusAt(1)...)
	}

	const holders = 256
	picture := fmt.Sprintf(`{"picture":%q}`, w.server.mediaClient(alice).upload("type=image", "image/png", []byte("a cat")).ID)
	w.fill(t, holders, "PUT /v1/server/users/holder%d", key, picture)
	w.ask(t, 409, "PATCH /v1/users/alice", alice, picture)
}

// fill makes a call count times, each time with another number in its path. Every call must succeed.
func (w *walk) fill(t *testing.T, count int, call, token, body string) {
	const clients = 8
	var running sync.WaitGroup
	for first := range clients {
		client := w.client()
		running.Go(func() {
			for n := first; n < count; n += clients {
				if status, out := w.try(t, client, fmt.Sprintf(call, n), token, body); status >= http.StatusMultipleChoices {
					t.Errorf("%s: %d %v", fmt.Sprintf(call, n), status, out)
					return
				}
			}
		})
	}
	running.Wait()
}
