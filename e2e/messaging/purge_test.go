//go:build linux

package messaging

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A purge finishes by itself after a crash. It reaches waiting messages, histories, a reaction, an edit, a status
// post, a file and timers, also in a cleared chat, a group that was left, abandoned or deleted, and a channel.
func TestPurge(t *testing.T) {
	for _, history := range []string{"off", "forever"} {
		t.Run(history, func(t *testing.T) { testPurge(t, history) })
	}
}

func testPurge(t *testing.T, history string) {
	s := harness.StartServer(t, "--shards", "2", "--history", history, "--rate-requests", "100000/100000")
	b := s.Backend(t, s.APIKey())
	b.AddUsers("mallory", "bob")
	device := func(user string) harness.Backend {
		d := s.Backend(t, linkByBackend(b, user))
		d.REST.Base = s.URL("/v1")
		return d
	}
	mallory, bob := device("mallory"), device("bob")
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	send := func(from harness.Backend, to, payload, target string) string {
		id, more := harness.NewID(), ""
		if payload[0] == '{' {
			more = `,"kind":"CONTROL"`
		}
		if target != "" {
			more += fmt.Sprintf(`,"replyTo":%q`, target)
		}
		from.Call(200, "POST /messages", fmt.Sprintf(`{"id":%q,"to":%s,"payload":%q%s}`, id, harness.ConversationText(to), encode(payload), more))
		return id
	}
	create := func(owner harness.Backend, body string) string {
		return fmt.Sprint(owner.Call(201, "POST /groups", body, "Idempotency-Key: "+harness.NewID())["group"])
	}
	const spam, edit, reaction = "spam!!", `{"edit":{"text":"spam"}}`, `{"reaction":{"emoji":"spam"}}`
	const custom, textInTimer, textInDeletion = `{"custom":{"type":"spam"}}`, `{"timer":0,"text":"spam"}`, `{"delete":{},"note":"spam"}`

	left, deleted := create(bob, `{"members":["mallory"]}`), create(mallory, `{"members":["bob"]}`)
	abandoned := create(bob, `{"members":["mallory"]}`)
	channel := create(bob, `{"members":["mallory"],"type":"CHANNEL"}`)
	bob.Call(204, "PUT /groups/"+channel+"/members/mallory", `{"role":"ADMIN"}`)
	for to, back := range map[string]string{"bob": "mallory", left: left, deleted: deleted, channel: channel, abandoned: abandoned} {
		stays := send(bob, back, "stays!", "")
		for _, control := range []string{reaction, custom, textInTimer} {
			send(mallory, to, control, stays)
		}
		send(mallory, to, custom, harness.NewID())
		send(mallory, to, textInDeletion, harness.NewID())
		send(mallory, to, edit, send(mallory, to, spam, ""))
	}

	// Bob's timer holds again after the purge, however many Mallory has set.
	timed := map[string]string{"bob": "mallory", left: left}
	for to, back := range timed {
		send(bob, back, `{"timer":{"seconds":86400}}`, "")
		send(mallory, to, `{"timer":{"seconds":2}}`, "")
		send(mallory, to, `{"timer":{"seconds":3}}`, "")
	}
	mallory.Call(201, "POST /statuses", `{"payload":"aGk="}`)
	file := mallory.Call(201, "POST /media?type=document&name=spam", "spam")["id"]
	mallory.Call(200, "PATCH /users/mallory", fmt.Sprintf(`{"picture":%q}`, file))
	mallory.Call(204, "DELETE /groups/"+abandoned+"/members/mallory", "")
	bob.Call(204, "DELETE /groups/"+abandoned+"/members/bob", "")
	for _, path := range []string{"/groups/" + left + "/members/mallory", "/groups/" + channel + "/members/mallory", "/groups/" + deleted} {
		mallory.Call(204, "DELETE "+path, "")
	}
	if history != "off" {
		mallory.Call(204, "DELETE /conversations/bob/messages", "")
	}

	b.Call(202, "POST /users/mallory/purge", "")
	s.Kill()
	s.Restart()
	harness.Eventually(t, "the purge is done", func() error {
		if out := b.Call(200, "GET /users/mallory/purge", ""); out["state"] != "DONE" {
			return fmt.Errorf("it is %v", out)
		}
		return nil
	})
	mallory.Call(401, "GET /messages", "")
	b.Call(404, fmt.Sprint("GET /media/", file), "")

	if out := harness.JSON(b.Call(200, "GET /users/mallory", "")); strings.Contains(out, fmt.Sprint(file)) {
		t.Errorf("the profile still has the picture: %s", out)
	}

	// Five messages, five reactions, the post and the file. A repeat adds nothing.
	if out := s.CtlOutput("user", "purge", "mallory", "--yes"); !strings.Contains(out, "was purged: 12 removed") {
		t.Errorf("ctl user purge: %s", out)
	}
	expect := func(reader harness.Backend, path string, stays, deletions int) {
		t.Helper()
		out := harness.JSON(reader.Call(200, "GET "+path, ""))
		for payload, want := range map[string]int{
			spam: 0, edit: 0, reaction: 0, custom: 0, textInTimer: 0, textInDeletion: 0, "stays!": stays, `{"delete":{}}`: deletions,
		} {
			if got := strings.Count(out, encode(payload)); got != want {
				t.Errorf("%s has %d of %s, want %d: %s", path, got, payload, want, out)
			}
		}
	}
	expect(bob, "/messages", 0, 4)
	expect(bob, "/conversations/"+left+"/messages", 1, 1)
	expect(bob, "/conversations/"+channel+"/messages", 1, 1)
	if history != "off" {
		expect(bob, "/conversations/mallory/messages", 1, 1)
		expect(b, "/groups/"+abandoned+"/history", 1, 1)
		exported := s.MediaClient(linkByBackend(b, "bob")).Export("/v1/export")
		hasOwn := func(name string) bool {
			return strings.Contains(name, abandoned) && strings.Contains(exported[name], "stays!")
		}
		if names := slices.Collect(maps.Keys(exported)); !slices.ContainsFunc(names, hasOwn) {
			t.Errorf("the export lacks bob's message in the abandoned group: %v", names)
		}
	}
	if out := harness.JSON(bob.Call(200, "GET /messages", "")); strings.Count(out, encode(`{"timer":{"seconds":86400}}`)) != len(timed) {
		t.Errorf("devices are not told of the earlier timers: %s", out)
	}
	for _, chat := range timed {
		timers, _ := bob.Call(200, "GET /conversations/"+chat+"/timers", "")["timers"].([]any)
		if last := harness.JSON(timers[len(timers)-1]); !strings.Contains(last, `"seconds":86400`) {
			t.Errorf("the timers of %s are %v", chat, timers)
		}
	}
	if out := harness.JSON(bob.Call(200, "GET /conversations", "")); strings.Contains(out, `"unread":1`) {
		t.Errorf("spam is still unread: %s", out)
	}
	if out := s.CtlOutput("audit"); !strings.Contains(out, "POST /v1/server/users/{id}/purge") || !strings.Contains(out, "POST /v1/users/{id}/purge") {
		t.Errorf("the audit log lacks a purge: %s", out)
	}
}
