//go:build linux

package openapi

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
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
	defer func(was *harness.Server) { w.Server = was }(w.Server)
	w.Server = startWalkServer(t, "--shards", "2", "--history", "forever", "--checkpoint-every", "50ms",
		"--webhook-url", down.URL, "--webhook-secret-file", secret)
	key := w.Server.APIKey()
	link := func(user string) string {
		w.Try(t, w.Client(), "PUT /v1/server/users/"+user, key, "")
		return fmt.Sprint(w.Ask(t, 201, "POST /v1/server/users/"+user+"/devices", key, "")["token"])
	}
	alice, tablet, bob, eve := link("alice"), link("alice"), link("bob"), link("eve")
	group := w.CreateGroup(t, alice, `{"members":["bob"],"pastVisible":true}`)
	channel := w.CreateGroup(t, alice, `{"members":["bob"],"type":"CHANNEL"}`)
	path := func(conversation string) string { return "/conversations/" + conversation + "/messages" }
	count := func(call, token, text string, want int) {
		t.Helper()
		if out := fmt.Sprint(w.Ask(t, 200, call, token, "")); strings.Count(out, text) != want {
			t.Errorf("%s: want %d of %s in %s", call, want, text, out)
		}
	}
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	text, edit := encode(traffic.MarkerAcked+traffic.MarkerAcked), encode(`{"edit":{"text":"`+traffic.MarkerAcked+traffic.MarkerAcked+`"}}`)
	for _, c := range []struct{ kind, to, back string }{{"user", "bob", "alice"}, {"group", group, group}, {"group", channel, channel}} {
		first, second := harness.NewID(), harness.NewID()
		send := func(id, payload, more string) {
			w.Ask(t, 200, "POST /v1/messages", alice, fmt.Sprintf(`{"id":%q,"to":{%q:%q},"payload":%q%s}`, id, c.kind, c.to, payload, more))
		}
		send(harness.NewID(), encode("stays"), "")
		send(first, text, "")
		send(second, text, "")
		send(harness.NewID(), edit, `,"kind":"CONTROL","replyTo":"`+first+`"`)
		count("GET /v1"+path(c.back), bob, text, 2)
		w.Ask(t, 400, "DELETE /v1"+path(c.to)+"?id=", alice, "")
		w.Ask(t, 204, "DELETE /v1"+path(c.to)+"?id="+first, alice, "")
		count("GET /v1"+path(c.to), alice, text, 1)
		count("GET /v1"+path(c.to), alice, edit, 0)
		count("GET /v1"+path(c.back), bob, text, 2)
		w.Ask(t, 204, "DELETE /v1"+path(c.to), alice, "")
		w.Ask(t, 400, "DELETE /v1"+path(c.to)+"/1", alice, "")
		w.Ask(t, 404, "DELETE /v1"+path(c.to)+"/"+harness.NewID(), alice, "")
		w.Ask(t, 403, "DELETE /v1"+path(c.back)+"/"+first, bob, "")
		w.Ask(t, 409, "DELETE /v1/server/users/bob"+path(c.back)+"/"+second+"?editBy=alice", key, "")
		for range 2 {
			w.Ask(t, 204, "DELETE /v1"+path(c.to)+"/"+first, alice, "")
			w.Ask(t, 204, "DELETE /v1/server/users/bob"+path(c.back)+"/"+second, key, "")
		}
		count("GET /v1"+path(c.back), bob, "removedBy:alice", 1)
		count("GET /v1/server/users/bob"+path(c.back), key, "removedBy:*", 1)
	}
	count("GET /v1/messages", bob, "removedBy", 4)
	count("GET /v1/messages", tablet, "removedBy", 4)
	count("GET /v1/conversations", bob, encode("stays"), 2)
	w.Ask(t, 403, "GET /v1"+path(group), eve, "")
	w.Ask(t, 403, "DELETE /v1"+path(group), eve, "")
	w.Ask(t, 404, "DELETE /v1"+path("g_x"), eve, "")
	w.Ask(t, 403, "GET /v1/server/users/eve"+path(group), key, "")

	// Of two former members, only the one that has had the message hears of its removal.
	left, id, late := w.CreateGroup(t, alice, `{"members":["eve"]}`), harness.NewID(), link("late")
	w.Ask(t, 200, "POST /v1/messages", alice, fmt.Sprintf(`{"id":%q,"to":{"group":%q},"payload":%q}`, id, left, text))
	w.Ask(t, 204, "PUT /v1/groups/"+left+"/members/late", alice, "{}")
	for _, user := range []string{"late", "eve"} {
		w.Ask(t, 204, "DELETE /v1/groups/"+left+"/members/"+user, alice, "")
	}
	w.Ask(t, 204, "DELETE /v1"+path(left)+"/"+id, alice, "")
	harness.Eventually(t, "the former member has the notice", func() error {
		if out := fmt.Sprint(w.Ask(t, 200, "GET /v1/messages", eve, "")); !strings.Contains(out, "removedBy") {
			return fmt.Errorf("it has %s", out)
		}
		return nil
	})
	count("GET /v1/messages", late, "removedBy", 0)
	former := "/" + id + "/former-members"
	count("GET /v1"+path(left)+former, alice, "users:[eve]", 1)
	w.Ask(t, 400, "GET /v1"+path("bob")+former, alice, "")
	w.Ask(t, 403, "GET /v1"+path(left)+former, eve, "")
	w.Ask(t, 404, "GET /v1"+path(group)+former, alice, "")
	w.Ask(t, 204, "DELETE /v1/server/users/eve", key, "")
	count("GET /v1"+path(left)+former, alice, "users:[]", 1)
	link("eve")
	count("GET /v1"+path(left)+former, alice, "users:[]", 1)

	// An encrypted edit that names no target goes by its own id.
	w.Ask(t, 200, "POST /v1/messages", bob, fmt.Sprintf(`{"id":%q,"to":{"group":%q},"kind":"CONTROL","payload":%q}`, id, group, encode("\xE2\xEE"+traffic.MarkerAcked+traffic.MarkerAcked)))
	w.Ask(t, 409, "DELETE /v1"+path("bob")+"/"+id+"?editBy=bob", alice, "")
	w.Ask(t, 404, "DELETE /v1"+path(group)+"/"+id+"?editBy=alice", alice, "")
	w.Ask(t, 204, "DELETE /v1"+path(group)+"/"+id+"?editBy=bob", alice, "")
	w.removalInDeletedGroup(t, key, alice, bob, link)

	if found, _ := traffic.MarkersIn(w.Server.DataDir()); len(found) == 0 {
		t.Fatal("the search does not find the text before it is erased")
	}
	w.Server.Kill()
	w.Server.Extra = []string{"--erase-within", "2s"}
	w.Server.Restart()
	(&traffic.Planting{T: t}).AwaitErased(w.Server)
}

// removalInDeletedGroup: deleting a group does not put a waiting or delivered message beyond the backend's reach.
func (w *walk) removalInDeletedGroup(t *testing.T, key, alice, bob string, link func(string) string) {
	members := []string{bob, link("cat"), link("dan"), link("fay")} // some in each shard
	group := w.CreateGroup(t, alice, `{"members":["bob","cat","dan","fay"]}`)
	send := func(text, fields string) string {
		id := harness.NewID()
		w.Ask(t, 200, "POST /v1/messages", alice, fmt.Sprintf(`{"id":%q,"to":{"group":%q},"payload":%q%s}`, id, group, base64.StdEncoding.EncodeToString([]byte(text)), fields))
		return id
	}
	const secret, control = traffic.MarkerAcked + traffic.MarkerAcked, `,"kind":"CONTROL"`
	wanted := map[string]bool{send("\xE2\xEEearlier", control): true}
	for range 5 { // more than one page of a branch
		send(strings.Repeat("x", 60_000), "")
	}
	target := send(secret, "")
	wanted[target], wanted[send("later", "")] = false, true
	wanted[send(`{"edit":{"text":"`+secret+`"}}`, control+`,"replyTo":"`+target+`"`)] = false
	w.Ask(t, 200, "GET /v1/messages", bob, "") // his mailbox now refers to the entries
	late := link("gus")
	w.Ask(t, 204, "PUT /v1/groups/"+group+"/members/gus", alice, "{}")
	w.Ask(t, 204, "DELETE /v1/groups/"+group, alice, "")

	call := "/conversations/" + group + "/messages/" + target
	w.Ask(t, 404, "DELETE /v1"+call, alice, "")
	harness.Eventually(t, "the group's deletion has reached all shards", func() error {
		if status, out := w.Try(t, w.Client(), "DELETE /v1/server/users/bob"+call+"?olderChanges=true", key, ""); status != 204 {
			return fmt.Errorf("%d %v", status, out)
		}
		return nil
	})
	w.Ask(t, 204, "DELETE /v1/server/users/bob"+call, key, "")

	// The backend names the author of a message that is older than the log, and may correct the name.
	old := harness.NewID()
	call = "DELETE /v1/server/users/bob/conversations/" + group + "/messages/" + old
	w.Ask(t, 404, call, key, "")
	w.Ask(t, 400, call+"?author=a:b", key, "")
	for _, author := range []string{"cat", "cat", "dan"} {
		w.Ask(t, 204, call+"?author="+author, key, "")
	}
	w.Ask(t, 404, call, key, "")

	mailbox := func(token string) (all string) {
		for page := map[string]any{"next": "0"}; page["end"] != true; all += fmt.Sprint(page) {
			page = w.Ask(t, 200, fmt.Sprint("GET /v1/messages?after=", page["next"]), token, "")
		}
		return all
	}
	for _, member := range members {
		var all string
		harness.Eventually(t, "a former member has each notice once", func() error {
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
