//go:build linux

package openapi

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// kept tests the messages that remain after their author has left a group. It checks what the backend, the authors,
// other readers and moderators can still retrieve.
func (w *walk) kept(t *testing.T) {
	defer func(was *harness.Server) { w.Server = was }(w.Server)
	for _, history := range []string{"forever", "off"} {
		w.Server = startWalkServer(t, "--shards", "2", "--history", history, "--users-cannot", "look-up")
		r := ruled{harness.NewAccounts(t, w.Caller)}
		r.Add("ann", "ben", "cat", "dan", "eve")
		r.formerAuthors()
		r.formerAdmin()
		r.quotes()
		if history != "off" {
			r.closedGroup()
		}
	}
	ruled{harness.NewAccounts(t, w.Caller)}.timedBans()
}

func (r ruled) say(user, to, text string) string {
	r.T.Helper()
	return r.Server.MediaClient(r.Tokens[user]).Say(strings.TrimPrefix(to, "/groups/"), "TEXT", text)
}

// exported expects the texts of a user's exported histories, and no others.
func (r ruled) exported(user string, want ...string) {
	r.T.Helper()
	all := ""
	for name, content := range r.Server.MediaClient(r.Tokens[user]).Export("/v1/export") {
		if strings.HasPrefix(name, "history/") {
			all += content
		}
	}
	for _, text := range want {
		r.has(all, `"text":"`+text+`"`)
	}
	if strings.Count(all, `"text":`) != len(want) {
		r.T.Errorf("%s exports %s, want only %q", user, all, want)
	}
}

// leave removes the user from the group, and waits until the removal event is in the user's mailbox. Call leave at most
// once per user.
func (r ruled) leave(user, group string) {
	r.T.Helper()
	r.May(user, "DELETE "+group+"/members/"+user, "")
	harness.Eventually(r.T, "the removal arrives", func() error {
		waiting := fmt.Sprint(r.May(user, "GET /messages", ""))
		if !strings.Contains(waiting, "removed:map[users:["+user) {
			return fmt.Errorf("%s", waiting)
		}
		return nil
	})
}

func (r ruled) formerAuthors() {
	r.May("backend", "PUT /server/users/ben", `{"name":"Ben","about":"private"}`)
	group := r.Group(`{"owner":"ann","members":["ben","cat"]}`)
	first := r.say("ben", group, "by ben")
	r.say("ann", group, "by ann")
	r.leave("ben", group)
	r.leave("cat", group)
	r.May("backend", "PUT /server"+group+"/members/dan", "")
	r.say("dan", group, "by dan")

	// A former member's profile is visible only if that member wrote a message, and only to users who can read the
	// message.
	if got := fmt.Sprint(r.May("ann", "GET /users/ben", "")); got != "map[name:Ben user:ben]" {
		r.T.Errorf("the profile of a former member is %s", got)
	}
	r.May("cat", "GET /users/ben", "")
	r.Gets("look_up", "ann", "GET /users/cat", "")
	r.Gets("look_up", "cat", "GET /users/dan", "")
	r.Gets("look_up", "dan", "GET /users/ben", "")
	r.Gets("look_up", "eve", "GET /users/ben", "")
	r.May("ann", "PATCH "+group, `{"pastVisible":true}`)
	r.May("dan", "GET /users/ben", "")
	r.May("ann", "PATCH "+group, `{"pastVisible":false}`)

	r.exported("ben", "by ben")
	r.exported("cat")
	r.leave("ann", group)
	r.May("backend", "PUT /server"+group+"/members/ann", "")
	r.exported("ann", "by ann")

	// The backend can read the oldest messages, although no member can any more.
	page := r.May("backend", "GET /server"+group+"/history?limit=3", "")
	r.has(r.May("backend", fmt.Sprint("GET /server", group, "/history?before=", page["before"]), ""), first)
	r.has(r.May("backend", "GET /server"+group+"/history", ""), "pastVisible:true")
	r.Ask(r.T, 400, "GET /v1/server"+group+"/history?before=x", r.Tokens["backend"], "")
	r.Ask(r.T, 404, "GET /v1/server/groups/g_x/history", r.Tokens["backend"], "")

	// The next owner of the name has written nothing.
	r.May("backend", "DELETE /server/users/ben", "")
	r.Add("ben")
	r.exported("ben")
	r.Gets("look_up", "cat", "GET /users/ben", "")
	r.Gets("look_up", "ben", "GET /users/ann", "")
}

func (r ruled) closedGroup() {
	r.Add("fay")
	group := r.Group(`{"owner":"dan","members":["fay"]}`)
	r.say("fay", group, "by fay")
	r.has(r.May("backend", "POST /server"+group+"/close", ""), "closed:true")
	r.has(r.May("fay", "GET "+group, ""), "closed:true")
	r.has(r.May("backend", "GET /server"+group+"/history", ""), "closed:true")
	r.exported("fay", "by fay")
	r.May("backend", "DELETE /server/users/fay?purge=true", "")
}

func (r ruled) formerAdmin() {
	channel := r.Group(`{"owner":"dan","type":"CHANNEL","members":["eve","cat"]}`)
	r.May("dan", "PUT "+channel+"/members/eve", `{"role":"ADMIN"}`)
	r.say("eve", channel, "a post")
	r.leave("eve", channel)
	r.exported("eve", "a post")
	r.May("cat", "GET /users/eve", "")
}

func (r ruled) quotes() {
	group := r.Group(`{"owner":"ann","members":["eve"]}`)
	for to, conversation := range map[string]string{"ann": "eve", group: strings.TrimPrefix(group, "/groups/")} {
		id := r.say("eve", to, "hi")
		body := fmt.Sprintf(`{"user":"eve","conversation":%q,"messages":[{"id":%q,"payload":"aGk="},{"id":%[2]q,"payload":"ZGll"},{"id":%q}]}`, conversation, id, harness.NewID())
		report := r.May("ann", "POST /reports", body)

		// After the message is deleted, the report still shows whether the quoted payloads matched the server's copy. A
		// retry of the report also still succeeds.
		r.May("eve", "DELETE /conversations/"+strings.TrimPrefix(to, "/groups/")+"/messages/"+id, "")
		r.has(r.May("ann", "POST /reports", body), fmt.Sprint(report))
		r.has(r.May("backend", "GET /server/reports?limit=1", ""), "matches:true payload:aGk=] map[id:"+id+" kind:TEXT matches:false")
	}
	for _, line := range []string{"[matches the server's copy]  hi", "[differs from the server's copy]  die", "[not checked]"} {
		r.has(r.Server.CtlOutput("report", "list"), line)
	}
}

func (r ruled) timedBans() {
	r.Add("fay", "gus")
	r.has(r.Server.CtlOutput("user", "ban", "fay", "--until", "2999-01-01T01:00:00+01:00"), "banned until 2999-01-01T00:00:00Z")
	r.has(r.May("backend", "GET /server/users/fay", ""), "bannedUntil:2999-01-01T00:00:00Z")
	r.has(r.Server.CtlOutput("user", "ban", "gus", "--until", "7d"), "banned until")
	r.Ask(r.T, 400, "PUT /v1/server/users/gus/ban", r.Tokens["backend"], `{"until":"2001-01-01T00:00:00Z"}`)
	r.Gets("banned", "gus", "GET /devices", "")

	until := time.Now().Add(2 * time.Second).UTC().Format(time.RFC3339)
	r.May("backend", "PUT /server/users/gus/ban", fmt.Sprintf(`{"until":%q}`, until))
	r.Server.Kill()
	r.Server.Restart()
	harness.Eventually(r.T, "the ban ends", func() error {
		if list := r.Server.CtlOutput("user", "list"); strings.Count(list, "until") != 1 { // this wakes no user
			return fmt.Errorf("%s", list)
		}
		return nil
	})
	r.May("gus", "GET /devices", "")
	r.Gets("banned", "fay", "GET /devices", "")

	log := r.Server.CtlOutput("audit", "--user", "gus")
	if r.has(log, "ban id=gus until="+until); strings.Contains(log, "fay") {
		r.T.Errorf("the entries about gus are %s", log)
	}
}
