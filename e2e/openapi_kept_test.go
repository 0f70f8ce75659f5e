//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// kept walks what the backend, authors and readers get of the messages that outlast a membership, and what moderators get.
func (w *walk) kept(t *testing.T) {
	defer func(was *server) { w.server = was }(w.server)
	for _, history := range []string{"forever", "off"} {
		w.server = startWalkServer(t, "--shards", "2", "--history", history, "--users-cannot", "look-up")
		r := ruled{w, t, map[string]string{"backend": w.server.apiKey()}}
		r.add("ann", "ben", "cat", "dan", "eve")
		r.formerAuthors()
		r.formerAdmin()
		r.quotes()
		if history != "off" {
			r.closedGroup()
		}
	}
	ruled{w, t, map[string]string{"backend": w.server.apiKey()}}.timedBans()
}

func (r ruled) say(user, to, text string) string {
	r.t.Helper()
	return r.server.mediaClient(r.tokens[user]).say(strings.TrimPrefix(to, "/groups/"), "TEXT", text)
}

// exported expects the texts of a user's exported histories, and no others.
func (r ruled) exported(user string, want ...string) {
	r.t.Helper()
	all := ""
	for name, content := range r.server.mediaClient(r.tokens[user]).export("/v1/export") {
		if strings.HasPrefix(name, "history/") {
			all += content
		}
	}
	for _, text := range want {
		r.has(all, `"text":"`+text+`"`)
	}
	if strings.Count(all, `"text":`) != len(want) {
		r.t.Errorf("%s exports %s, want only %q", user, all, want)
	}
}

// leave returns once the user's own actor knows. A user leaves only once.
func (r ruled) leave(user, group string) {
	r.t.Helper()
	r.may(user, "DELETE "+group+"/members/"+user, "")
	eventually(r.t, "the removal arrives", func() error {
		waiting := fmt.Sprint(r.may(user, "GET /messages", ""))
		if !strings.Contains(waiting, "removed:map[users:["+user) {
			return fmt.Errorf("%s", waiting)
		}
		return nil
	})
}

func (r ruled) formerAuthors() {
	r.may("backend", "PUT /server/users/ben", `{"name":"Ben","about":"private"}`)
	group := r.group(`{"owner":"ann","members":["ben","cat"]}`)
	first := r.say("ben", group, "by ben")
	r.say("ann", group, "by ann")
	r.leave("ben", group)
	r.leave("cat", group)
	r.may("backend", "PUT /server"+group+"/members/dan", "")
	r.say("dan", group, "by dan")

	// Only an author has a name, and only for those who can read the message.
	if got := fmt.Sprint(r.may("ann", "GET /users/ben", "")); got != "map[name:Ben user:ben]" {
		r.t.Errorf("the profile of a former member is %s", got)
	}
	r.may("cat", "GET /users/ben", "")
	r.gets("look_up", "ann", "GET /users/cat", "")
	r.gets("look_up", "cat", "GET /users/dan", "")
	r.gets("look_up", "dan", "GET /users/ben", "")
	r.gets("look_up", "eve", "GET /users/ben", "")
	r.may("ann", "PATCH "+group, `{"pastVisible":true}`)
	r.may("dan", "GET /users/ben", "")
	r.may("ann", "PATCH "+group, `{"pastVisible":false}`)

	r.exported("ben", "by ben")
	r.exported("cat")
	r.leave("ann", group)
	r.may("backend", "PUT /server"+group+"/members/ann", "")
	r.exported("ann", "by ann")

	// No member can read the beginning any more.
	page := r.may("backend", "GET /server"+group+"/history?limit=3", "")
	r.has(r.may("backend", fmt.Sprint("GET /server", group, "/history?before=", page["before"]), ""), first)
	r.has(r.may("backend", "GET /server"+group+"/history", ""), "pastVisible:true")
	r.ask(r.t, 400, "GET /v1/server"+group+"/history?before=x", r.tokens["backend"], "")
	r.ask(r.t, 404, "GET /v1/server/groups/g_x/history", r.tokens["backend"], "")

	// The next owner of the name has written nothing.
	r.may("backend", "DELETE /server/users/ben", "")
	r.add("ben")
	r.exported("ben")
	r.gets("look_up", "cat", "GET /users/ben", "")
	r.gets("look_up", "ben", "GET /users/ann", "")
}

func (r ruled) closedGroup() {
	r.add("fay")
	group := r.group(`{"owner":"dan","members":["fay"]}`)
	r.say("fay", group, "by fay")
	r.has(r.may("backend", "POST /server"+group+"/close", ""), "closed:true")
	r.has(r.may("fay", "GET "+group, ""), "closed:true")
	r.has(r.may("backend", "GET /server"+group+"/history", ""), "closed:true")
	r.exported("fay", "by fay")
	r.may("backend", "DELETE /server/users/fay?purge=true", "")
}

func (r ruled) formerAdmin() {
	channel := r.group(`{"owner":"dan","type":"CHANNEL","members":["eve","cat"]}`)
	r.may("dan", "PUT "+channel+"/members/eve", `{"role":"ADMIN"}`)
	r.say("eve", channel, "a post")
	r.leave("eve", channel)
	r.exported("eve", "a post")
	r.may("cat", "GET /users/eve", "")
}

func (r ruled) quotes() {
	group := r.group(`{"owner":"ann","members":["eve"]}`)
	for to, conversation := range map[string]string{"ann": "eve", group: strings.TrimPrefix(group, "/groups/")} {
		id := r.say("eve", to, "hi")
		body := fmt.Sprintf(`{"user":"eve","conversation":%q,"messages":[{"id":%q,"payload":"aGk="},{"id":%[2]q,"payload":"ZGll"},{"id":%q}]}`, conversation, id, newID())
		report := r.may("ann", "POST /reports", body)

		// Neither the verdicts nor a retry depend on the message any more.
		r.may("eve", "DELETE /conversations/"+strings.TrimPrefix(to, "/groups/")+"/messages/"+id, "")
		r.has(r.may("ann", "POST /reports", body), fmt.Sprint(report))
		r.has(r.may("backend", "GET /server/reports?limit=1", ""), "matches:true payload:aGk=] map[id:"+id+" kind:TEXT matches:false")
	}
	for _, line := range []string{"[matches the server's copy]  hi", "[differs from the server's copy]  die", "[not checked]"} {
		r.has(r.server.ctlOutput("report", "list"), line)
	}
}

func (r ruled) timedBans() {
	r.add("fay", "gus")
	r.has(r.server.ctlOutput("user", "ban", "fay", "--until", "2999-01-01T01:00:00+01:00"), "banned until 2999-01-01T00:00:00Z")
	r.has(r.may("backend", "GET /server/users/fay", ""), "bannedUntil:2999-01-01T00:00:00Z")
	r.has(r.server.ctlOutput("user", "ban", "gus", "--until", "7d"), "banned until")
	r.ask(r.t, 400, "PUT /v1/server/users/gus/ban", r.tokens["backend"], `{"until":"2001-01-01T00:00:00Z"}`)
	r.gets("banned", "gus", "GET /devices", "")

	until := time.Now().Add(2 * time.Second).UTC().Format(time.RFC3339)
	r.may("backend", "PUT /server/users/gus/ban", fmt.Sprintf(`{"until":%q}`, until))
	r.server.kill()
	r.server.restart()
	eventually(r.t, "the ban ends", func() error {
		if list := r.server.ctlOutput("user", "list"); strings.Count(list, "until") != 1 { // this wakes no user
			return fmt.Errorf("%s", list)
		}
		return nil
	})
	r.may("gus", "GET /devices", "")
	r.gets("banned", "fay", "GET /devices", "")

	log := r.server.ctlOutput("audit", "--user", "gus")
	if r.has(log, "ban id=gus until="+until); strings.Contains(log, "fay") {
		r.t.Errorf("the entries about gus are %s", log)
	}
}
