//go:build linux

package openapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

func (w *walk) invite(t *testing.T, token, group string) string {
	t.Helper()
	code, _ := w.Ask(t, 201, "POST /v1/groups/"+group+"/invites", token, `{"ttl":"1h"}`)["code"].(string)
	return code
}

// groups brings about every success of the calls for groups, every kind of event, and the
// refusals that depend on the group.
func (w *walk) groups(t *testing.T) {
	for range 2 { // the retry has no codes in notAdded
		w.Ask(t, 201, "POST /v1/groups", w.alice, `{"members":["nobody"]}`, "Idempotency-Key: once")
	}
	id := w.CreateGroup(t, w.alice, `{"name":"Climbing","description":"Tuesdays","icon":"i","type":"GROUP","whoMayAdd":"ADMINS"}`)
	group := " /v1/groups/" + id
	w.Ask(t, 204, "PUT"+group+"/members/bob", w.alice, `{"role":"ADMIN"}`)
	w.Ask(t, 204, "PUT"+group+"/members/bob", w.alice, `{"role":"MEMBER"}`)
	w.Ask(t, 204, "DELETE"+group+"/members/bob", w.alice, "")

	bodies := map[string]string{"joinGroup": `{"code":"x"}`, "previewGroup": `{"code":"x"}`}
	for _, c := range w.Witness.Spec.Calls {
		if !strings.HasPrefix(c.Path, "/v1/groups/{group}") {
			continue
		}
		line := w.line(c)
		if c.Name == "groupReceipts" {
			line += "?order=1"
		}
		w.Ask(t, 400, strings.Replace(line, "g_x", "alice", 1), w.bob, bodies[c.Name])
		w.Ask(t, 403, strings.Replace(line, "g_x", id, 1), w.bob, bodies[c.Name])
		w.Ask(t, 404, line, w.bob, bodies[c.Name])
	}
	w.Ask(t, 403, "GET /v1/conversations/"+id+"/timers", w.bob, "")
	w.Ask(t, 400, "POST /v1/groups", w.bob, `{"type":"ROOM"}`)
	w.Ask(t, 400, "GET /v1/groups?after=bob", w.bob, "")

	w.bans(t, id)
	w.addMembers(t)
	code := w.invite(t, w.alice, id)
	w.Ask(t, 204, "POST"+group+"/join", w.bob, fmt.Sprintf(`{"code":%q}`, code))
	w.Ask(t, 204, "DELETE"+group+"/invites/"+code, w.alice, "")
	w.Ask(t, 200, "PATCH"+group, w.alice, `{"description":""}`)
	sent := w.Ask(t, 200, "POST /v1/messages", w.alice, fmt.Sprintf(`{"id":%q,"to":{"group":%q},"payload":"aGk="}`, harness.NewID(), id))
	for _, path := range []string{"", "/members?after=&limit=1", "/messages", fmt.Sprint("/receipts?order=", sent["order"])} {
		w.Ask(t, 200, "GET"+group+path, w.alice, "")
	}
	w.Ask(t, 200, "GET /v1/groups?after=&limit=1", w.alice, "")
	listed := func(token, want string) (page map[string]any) {
		harness.Eventually(t, "the mailbox has "+want, func() error {
			if page = w.Ask(t, 200, "GET /v1/messages?conversation=group:"+id, token, ""); !strings.Contains(harness.JSON(page), want) {
				return fmt.Errorf("%v", page)
			}
			return nil
		})
		return page
	}
	w.Ask(t, 204, "POST /v1/messages/ack", w.bob, fmt.Sprintf(`{"seq":%q}`, listed(w.bob, `"deliver"`)["next"]))
	w.Ask(t, 204, "POST /v1/messages/read", w.bob, fmt.Sprintf(`{"conversation":{"group":%q},"order":%q}`, id, sent["order"]))
	w.Ask(t, 403, "POST /v1/messages/read", w.bob, `{"conversation":{"group":"g_x"},"order":"1"}`)
	listed(w.alice, `"receipt"`)
	w.Ask(t, 204, "DELETE"+group, w.alice, "")
	listed(w.bob, `"deleted"`)

	// An Idempotency-Key still refers to its group after the creator has left, and after the group is deleted.
	const key, body = "Idempotency-Key: twice", `{"members":["bob"]}`
	group = fmt.Sprint(" /v1/groups/", w.Ask(t, 201, "POST /v1/groups", w.alice, body, key)["group"])
	w.Ask(t, 204, "DELETE"+group+"/members/alice", w.alice, "")
	w.Ask(t, 403, "POST /v1/groups", w.alice, body, key)
	w.Ask(t, 204, "DELETE"+group, w.bob, "")
	w.Ask(t, 404, "POST /v1/groups", w.alice, body, key)
}

// addMembers checks that adding several users follows the roles and the bans.
func (w *walk) addMembers(t *testing.T) {
	group := " /v1/groups/" + w.CreateGroup(t, w.alice, "{}")
	add := func(token, users, want string) {
		t.Helper()
		if got := harness.JSON(w.Ask(t, 200, "POST"+group+"/members", token, `{"users":[`+users+`]}`)); got != `{"notAdded":[`+want+`]}` {
			t.Errorf("adding %s: got %s, want %s", users, got, want)
		}
	}
	add(w.alice, `"bob","nobody","nobody","alice"`, `{"code":"not_found","user":"nobody"}`)
	w.Ask(t, 204, "DELETE"+group+"/members/mallory?ban=true", w.alice, "")
	add(w.bob, `"alice","mallory"`, `{"code":"permission_denied","reason":"banned","user":"mallory"}`)
	w.Ask(t, 200, "PATCH"+group, w.alice, `{"whoMayAdd":"ADMINS"}`)
	w.Ask(t, 403, "POST"+group+"/members", w.bob, `{"users":["nobody"]}`)
	w.Ask(t, 204, "DELETE"+group, w.alice, "")
}

// bans keeps bob out of a group of alice, who is its only member before and after.
func (w *walk) bans(t *testing.T, id string) {
	group, code := " /v1/groups/"+id, fmt.Sprintf(`{"code":%q}`, w.invite(t, w.alice, id))
	w.Ask(t, 204, "POST"+group+"/join", w.bob, code)
	if got := harness.JSON(w.Ask(t, 200, "GET"+group+"/invites", w.bob, "")); got != `{"invites":[]}` {
		t.Errorf("a plain member sees %s", got)
	}
	w.Ask(t, 400, "DELETE"+group+"/members/bob?ban=yes", w.alice, "")
	w.Ask(t, 204, "DELETE"+group+"/members/Bob?ban=true", w.alice, "")
	w.Ask(t, 403, "POST"+group+"/join", w.bob, code)
	w.Ask(t, 403, "POST"+group+"/preview", w.bob, code)
	if got := harness.JSON(w.Ask(t, 200, "GET"+group+"/bans", w.alice, "")); got != `{"users":["bob"]}` {
		t.Errorf("the bans are %s", got)
	}
	w.Ask(t, 204, "DELETE"+group+"/bans/bob", w.alice, "")
	want := `{"by":"alice","description":"Tuesdays","group":"` + id + `","icon":"i","member":false,"memberCount":1,"name":"Climbing","type":"GROUP"}`
	if got := harness.JSON(w.Ask(t, 200, "POST"+group+"/preview", w.bob, code)); got != want {
		t.Errorf("the preview is %s, want %s", got, want)
	}
	invite := w.Ask(t, 200, "GET"+group+"/invites", w.alice, "")["invites"].([]any)[0].(map[string]any)["id"]
	w.Ask(t, 403, "POST"+group+"/join", w.bob, fmt.Sprintf(`{"code":%q}`, invite))
	w.Ask(t, 204, fmt.Sprint("DELETE", group, "/invites/", invite), w.alice, "")
	w.Ask(t, 403, "POST"+group+"/join", w.bob, code)
}
