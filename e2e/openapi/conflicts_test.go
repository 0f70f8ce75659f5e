//go:build linux

package openapi

import (
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// conflicts provokes the 409 responses that occur only when a limit is reached, or on a server without history.
func (w *walk) conflicts(t *testing.T) {
	const devices, contacts, mutes, statuses = 10, 4096, 4096, 32
	defer func(was *harness.Server) { w.Server = was }(w.Server)
	w.Server = startWalkServer(t, "--shards", "4", "--group-members", "2", "--rate-server", "1000000/1000000")
	tokens, key := w.Server.People(devices, "alice", "bob", "carol"), w.Server.APIKey()
	alice := tokens["alice/1"]

	w.Ask(t, 409, "PUT /v1/server/users/ALICE", key, "")
	w.Ask(t, 409, "POST /v1/server/users/alice/devices", key, "")
	w.Ask(t, 409, "POST /v1/server/messages", key,
		fmt.Sprintf(`{"id":%q,"from":"alice","to":{"user":"bob"},"payloads":[{"user":"bob","device":99,"payload":"eA=="}]}`, harness.NewID()))
	w.Ask(t, 409, "GET /v1/server/users/alice/conversations/bob/messages", key, "")
	w.Ask(t, 409, "DELETE /v1/conversations/bob/messages", alice, "")

	w.fill(t, contacts, "PUT /v1/contacts/u%d", alice, "")
	w.Ask(t, 409, "PUT /v1/contacts/bob", alice, "")
	w.Ask(t, 409, "PUT /v1/server/users/alice/contacts/bob", key, "")
	w.fill(t, mutes, "PUT /v1/conversations/u%d/mute", alice, "")
	w.Ask(t, 409, "PUT /v1/conversations/bob/mute", alice, "")
	for range statuses {
		w.postStatus(t, tokens["bob/1"], `{"payload":"aGk="}`)
	}
	w.Ask(t, 409, "POST /v1/statuses", tokens["bob/1"], `{"payload":"aGk="}`)

	w.groupConflicts(t, key, alice, tokens["bob/1"], tokens["carol/1"])
	w.mediaConflicts(t, key, alice)
}

// groupConflicts needs a server whose groups have at most two members.
func (w *walk) groupConflicts(t *testing.T, key, alice, bob, carol string) {
	const three = `"members":["bob","carol"]}`
	w.Ask(t, 409, "POST /v1/groups", alice, `{`+three)
	w.Ask(t, 409, "POST /v1/server/groups", key, `{"owner":"alice",`+three)
	w.Ask(t, 409, "PUT /v1/server/group-keys/three", key, `{"owner":"alice",`+three)

	group := w.CreateGroup(t, alice, `{"members":["bob"]}`)
	w.Ask(t, 409, "POST /v1/server/groups/"+group+"/close", key, "") // without history
	const invites = 64
	var code string
	for range invites {
		code = w.invite(t, alice, group)
	}
	w.Ask(t, 409, "POST /v1/groups/"+group+"/invites", bob, "")
	w.Ask(t, 409, "POST /v1/groups/"+group+"/join", carol, fmt.Sprintf(`{"code":%q}`, code))
	w.Ask(t, 409, "POST /v1/server/groups/"+group+"/join", key, fmt.Sprintf(`{"user":"carol","code":%q}`, code))

	channel := w.CreateGroup(t, alice, `{"type":"CHANNEL","members":["bob"]}`)
	for groups, token := range map[string]string{" /v1/groups/": alice, " /v1/server/groups/": key} {
		w.Ask(t, 409, "PUT"+groups+group+"/members/carol", token, "")
		w.Ask(t, 409, "PATCH"+groups+channel, token, `{"whoMaySend":"EVERYONE"}`)
		w.Ask(t, 409, "DELETE"+groups+channel+"/members/alice", token, "")
	}
}

func (w *walk) mediaConflicts(t *testing.T, key, alice string) {
	for uploads, token := range map[string]string{"/v1/uploads": alice, "/v1/server/uploads?user=alice": key} {
		c := w.Server.MediaClient(token)
		c.HTTP = w.Client()
		header, _ := c.Exchange(201, "POST", uploads, "", harness.TusVersion, harness.TusLength(2))
		c.Exchange(409, "PATCH", header.Get("Location"), "x", harness.TusAt(1)...)
	}

	const holders = 256
	picture := fmt.Sprintf(`{"picture":%q}`, w.Server.MediaClient(alice).Upload("type=image", "image/png", []byte("a cat")).ID)
	w.fill(t, holders, "PUT /v1/server/users/holder%d", key, picture)
	w.Ask(t, 409, "PATCH /v1/users/alice", alice, picture)
}

// fill makes a call count times, each time with another number in its path. Every call must succeed.
func (w *walk) fill(t *testing.T, count int, call, token, body string) {
	const clients = 8
	var running sync.WaitGroup
	for first := range clients {
		client := w.Client()
		running.Go(func() {
			for n := first; n < count; n += clients {
				if status, out := w.Try(t, client, fmt.Sprintf(call, n), token, body); status >= http.StatusMultipleChoices {
					t.Errorf("%s: %d %v", fmt.Sprintf(call, n), status, out)
					return
				}
			}
		})
	}
	running.Wait()
}
