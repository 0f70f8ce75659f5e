//go:build e2e

package e2e

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// removal: messages of a chat, a group and a channel leave the histories, the mailboxes, the queue
// of a webhook that is down, and then the disk.
func (w *walk) removal(t *testing.T) {
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer down.Close()
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("whsec_"+strings.Repeat("abcd", 11)), 0o600); err != nil {
		t.Fatal(err)
	}
	defer func(was *server) { w.server = was }(w.server)
	w.server = startWalkServer(t, "--shards", "2", "--history", "forever", "--checkpoint-every", "50ms",
		"--webhook-url", down.URL, "--webhook-secret-file", secret)
	key := w.server.apiKey()
	link := func(user string) string {
		w.try(t, w.client(), "PUT /v1/server/users/"+user, key, "")
		return fmt.Sprint(w.ask(t, 201, "POST /v1/server/users/"+user+"/devices", key, "")["token"])
	}
	alice, tablet, bob, eve := link("alice"), link("alice"), link("bob"), link("eve")
	group := w.createGroup(t, alice, `{"members":["bob"],"pastVisible":true}`)
	channel := w.createGroup(t, alice, `{"members":["bob"],"type":"CHANNEL"}`)
	path := func(conversation string) string { return "/conversations/" + conversation + "/messages" }
	count := func(call, token, text string, want int) {
		t.Helper()
		if out := fmt.Sprint(w.ask(t, 200, call, token, "")); strings.Count(out, text) != want {
			t.Errorf("%s: want %d of %s in %s", call, want, text, out)
		}
	}
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	text, edit := encode(markerAcked+markerAcked), encode(`{"edit":{"text":"`+markerAcked+markerAcked+`"}}`)
	for _, c := range []struct{ kind, to, back string }{{"user", "bob", "alice"}, {"group", group, group}, {"group", channel, channel}} {
		first, second := newID(), newID()
		send := func(id, payload, more string) {
			w.ask(t, 200, "POST /v1/messages", alice, fmt.Sprintf(`{"id":%q,"to":{%q:%q},"payload":%q%s}`, id, c.kind, c.to, payload, more))
		}
		send(newID(), encode("stays"), "")
		send(first, text, "")
		send(second, text, "")
		send(newID(), edit, `,"kind":"CONTROL","replyTo":"`+first+`"`)
		count("GET /v1"+path(c.back), bob, text, 2)
		w.ask(t, 400, "DELETE /v1"+path(c.to)+"?id=", alice, "")
		w.ask(t, 204, "DELETE /v1"+path(c.to)+"?id="+first, alice, "")
		count("GET /v1"+path(c.to), alice, text, 1)
		count("GET /v1"+path(c.to), alice, edit, 0)
		count("GET /v1"+path(c.back), bob, text, 2)
		w.ask(t, 204, "DELETE /v1"+path(c.to), alice, "")
		w.ask(t, 400, "DELETE /v1"+path(c.to)+"/1", alice, "")
		w.ask(t, 404, "DELETE /v1"+path(c.to)+"/"+newID(), alice, "")
		w.ask(t, 403, "DELETE /v1"+path(c.back)+"/"+first, bob, "")
		w.ask(t, 409, "DELETE /v1/server/users/bob"+path(c.back)+"/"+second+"?editBy=alice", key, "")
		for range 2 {
			w.ask(t, 204, "DELETE /v1"+path(c.to)+"/"+first, alice, "")
			w.ask(t, 204, "DELETE /v1/server/users/bob"+path(c.back)+"/"+second, key, "")
		}
		count("GET /v1"+path(c.back), bob, "removedBy:alice", 1)
		count("GET /v1/server/users/bob"+path(c.back), key, "removedBy:*", 1)
	}
	count("GET /v1/messages", bob, "removedBy", 4)
	count("GET /v1/messages", tablet, "removedBy", 4)
	count("GET /v1/conversations", bob, encode("stays"), 2)
	w.ask(t, 403, "GET /v1"+path(group), eve, "")
	w.ask(t, 403, "DELETE /v1"+path(group), eve, "")
	w.ask(t, 404, "DELETE /v1"+path("g_x"), eve, "")
	w.ask(t, 403, "GET /v1/server/users/eve"+path(group), key, "")

	// Of two former members, only the one that has had the message hears of its removal.
	left, id, late := w.createGroup(t, alice, `{"members":["eve"]}`), newID(), link("late")
	w.ask(t, 200, "POST /v1/messages", alice, fmt.Sprintf(`{"id":%q,"to":{"group":%q},"payload":%q}`, id, left, text))
	w.ask(t, 204, "PUT /v1/groups/"+left+"/members/late", alice, "{}")
	for _, user := range []string{"late", "eve"} {
		w.ask(t, 204, "DELETE /v1/groups/"+left+"/members/"+user, alice, "")
	}
	w.ask(t, 204, "DELETE /v1"+path(left)+"/"+id, alice, "")
	eventually(t, "the former member has the notice", func() error {
		if out := fmt.Sprint(w.ask(t, 200, "GET /v1/messages", eve, "")); !strings.Contains(out, "removedBy") {
			return fmt.Errorf("it has %s", out)
		}
		return nil
	})
	count("GET /v1/messages", late, "removedBy", 0)
	former := "/" + id + "/former-members"
	count("GET /v1"+path(left)+former, alice, "users:[eve]", 1)
	w.ask(t, 400, "GET /v1"+path("bob")+former, alice, "")
	w.ask(t, 403, "GET /v1"+path(left)+former, eve, "")
	w.ask(t, 404, "GET /v1"+path(group)+former, alice, "")
	w.ask(t, 204, "DELETE /v1/server/users/eve", key, "")
	count("GET /v1"+path(left)+former, alice, "users:[]", 1)
	link("eve")
	count("GET /v1"+path(left)+former, alice, "users:[]", 1)

	// An encrypted edit that names no target goes by its own id.
	w.ask(t, 200, "POST /v1/messages", bob, fmt.Sprintf(`{"id":%q,"to":{"group":%q},"kind":"CONTROL","payload":%q}`, id, group, encode("\xE2\xEE"+markerAcked+markerAcked)))
	w.ask(t, 409, "DELETE /v1"+path("bob")+"/"+id+"?editBy=bob", alice, "")
	w.ask(t, 404, "DELETE /v1"+path(group)+"/"+id+"?editBy=alice", alice, "")
	w.ask(t, 204, "DELETE /v1"+path(group)+"/"+id+"?editBy=bob", alice, "")
	w.removalInDeletedGroup(t, key, alice, bob, link)

	if found, _ := markersIn(w.server.dataDir()); len(found) == 0 {
		t.Fatal("the search does not find the text before it is erased")
	}
	w.server.kill()
	w.server.extra = []string{"--erase-within", "2s"}
	w.server.restart()
	(&planting{t: t}).awaitErased(w.server)
}

// awaitMailbox waits until a device's mailbox has or lacks each id.
func (w *walk) awaitMailbox(t *testing.T, token string, wanted map[string]bool) {
	t.Helper()
	eventually(t, "the mailbox has what stays", func() error {
		out := fmt.Sprint(w.ask(t, 200, "GET /v1/messages", token, ""))
		for id, want := range wanted {
			if strings.Contains(out, id) != want {
				return fmt.Errorf("%s should be there: %v, in %s", id, want, out)
			}
		}
		return nil
	})
}

// removalInDeletedGroup: deleting a group does not put a waiting or delivered message beyond the backend's reach.
func (w *walk) removalInDeletedGroup(t *testing.T, key, alice, bob string, link func(string) string) {
	members := []string{bob, link("cat"), link("dan"), link("fay")} // some in each shard
	group := w.createGroup(t, alice, `{"members":["bob","cat","dan","fay"]}`)
	send := func(text, fields string) string {
		id := newID()
		w.ask(t, 200, "POST /v1/messages", alice, fmt.Sprintf(`{"id":%q,"to":{"group":%q},"payload":%q%s}`, id, group, base64.StdEncoding.EncodeToString([]byte(text)), fields))
		return id
	}
	const secret, control = markerAcked + markerAcked, `,"kind":"CONTROL"`
	wanted := map[string]bool{send("\xE2\xEEearlier", control): true}
	for range 5 { // more than one page of a branch
		send(strings.Repeat("x", 60_000), "")
	}
	target := send(secret, "")
	wanted[target], wanted[send("later", "")] = false, true
	wanted[send(`{"edit":{"text":"`+secret+`"}}`, control+`,"replyTo":"`+target+`"`)] = false
	w.ask(t, 200, "GET /v1/messages", bob, "") // his mailbox now refers to the entries
	late := link("gus")
	w.ask(t, 204, "PUT /v1/groups/"+group+"/members/gus", alice, "{}")
	w.ask(t, 204, "DELETE /v1/groups/"+group, alice, "")

	call := "/conversations/" + group + "/messages/" + target
	w.ask(t, 404, "DELETE /v1"+call, alice, "")
	eventually(t, "the group's deletion has reached all shards", func() error {
		if status, out := w.try(t, w.client(), "DELETE /v1/server/users/bob"+call+"?olderChanges=true", key, ""); status != 204 {
			return fmt.Errorf("%d %v", status, out)
		}
		return nil
	})
	w.ask(t, 204, "DELETE /v1/server/users/bob"+call, key, "")

	// The backend names the author of a message that is older than the log, and may correct the name.
	old := newID()
	call = "DELETE /v1/server/users/bob/conversations/" + group + "/messages/" + old
	w.ask(t, 404, call, key, "")
	w.ask(t, 400, call+"?author=a:b", key, "")
	for _, author := range []string{"cat", "cat", "dan"} {
		w.ask(t, 204, call+"?author="+author, key, "")
	}
	w.ask(t, 404, call, key, "")

	mailbox := func(token string) (all string) {
		for page := map[string]any{"next": "0"}; page["end"] != true; all += fmt.Sprint(page) {
			page = w.ask(t, 200, fmt.Sprint("GET /v1/messages?after=", page["next"]), token, "")
		}
		return all
	}
	for _, member := range members {
		var all string
		eventually(t, "a former member has each notice once", func() error {
			all = mailbox(member)
			if a, b := strings.Count(all, "removedBy:* replyTo:"+target), strings.Count(all, "removedBy:* replyTo:"+old); a != 1 || b != 2 {
				return fmt.Errorf("it has %d and %d", a, b)
			}
			return nil
		})
		for id, want := range wanted {
			if strings.Contains(all, "id:"+id) != want {
				t.Errorf("%s should be in the mailbox: %v", id, want)
			}
		}
	}
	if all := mailbox(late); strings.Contains(all, target) {
		t.Errorf("a later member has %s", all)
	}
}
