//go:build e2e

package e2e

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

// ruled is a server whose rules change, with a device for each user.
type ruled struct {
	*walk
	t      *testing.T
	tokens map[string]string // "backend" has the API key
}

// rules walks the operator's rules, privacy.groups and the limit on strangers.
func (w *walk) rules(t *testing.T) {
	defer func(was *server) { w.server = was }(w.server)
	w.server = startWalkServer(t, "--shards", "4")
	r := ruled{w, t, map[string]string{"backend": w.server.apiKey()}}
	r.add(strings.Fields("ann ben cat dan eve fay gus hal ida")...)
	r.privacy()
	r.startChats()
	r.groupKeys()
	r.lookUp()
	r.otherRules()
	r.limit()
}

func (r ruled) add(users ...string) {
	for _, user := range users {
		r.may("backend", "PUT /server/users/"+user, "")
		r.tokens[user] = fmt.Sprint(r.may("backend", "POST /server/users/"+user+"/devices", "")["token"])
	}
}

// gets expects a refusal with a reason, or success if that is empty.
func (r ruled) gets(reason, user, call, body string) map[string]any {
	r.t.Helper()
	status, out := r.try(r.t, r.client(), strings.Replace(call, " ", " /v1", 1), r.tokens[user], body)
	if got, _ := out["reason"].(string); got != reason || (status < 300) != (reason == "") {
		r.t.Errorf("%s: %s %s: %d %v, want the reason %q", user, call, body, status, out, reason)
	}
	return out
}

func (r ruled) may(user, call, body string) map[string]any {
	r.t.Helper()
	return r.gets("", user, call, body)
}

func (r ruled) has(got any, want string) {
	r.t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		r.t.Errorf("%v lacks %s", got, want)
	}
}

func (r ruled) writes(reason, from, to, fields string) map[string]any {
	r.t.Helper()
	return r.gets(reason, from, "POST /messages", fmt.Sprintf(`{"id":%q,"to":{"user":%q},%s}`, newID(), to, fields))
}

func (r ruled) group(body string) string {
	return fmt.Sprint("/groups/", r.may("backend", "POST /server/groups", body)["group"])
}

const plainFields, controlFields = `"payload":"aGk="`, `"kind":"CONTROL","payload":"aGk="`

// cannotReach tries every way from one user to another.
func (r ruled) cannotReach(reason, from, to string) {
	r.t.Helper()
	l, peer := r.server.listener(r.tokens[from]), conversationText(to)
	for _, way := range [][3]string{
		{"messages", "send", fmt.Sprintf(`{"id":%q,"to":%s,%s}`, newID(), peer, plainFields)},
		{"typing", "typing", fmt.Sprintf(`{"conversation":%s,"on":true}`, peer)},
		{"typing", "typing", fmt.Sprintf(`{"conversation":%s,"on":true,"id":%q,"draft":"hi"}`, peer, newID())},
		{"signals", "signalTo", fmt.Sprintf(`{"to":%s,"bytes":"aGk=","wake":true}`, peer)},
	} {
		r.has(r.gets(reason, from, "POST /"+way[0], way[2]), "retryable:false")
		l.write(fmt.Sprintf(`{"ref":7,%q:%s}`, way[1], way[2]))
		r.has(l.expect("error").text, `"`+reason+`"`)
	}
	created := r.may(from, "POST /groups", fmt.Sprintf(`{"members":[%q]}`, to))
	r.has(created["notAdded"], "reason:"+reason)
	r.gets(reason, from, fmt.Sprint("PUT /groups/", created["group"], "/members/", to), "")
}

func (r ruled) privacy() {
	r.has(r.may("ida", "PATCH /users/ida", `{"privacy":{"groups":"CONTACTS"}}`), "groups:CONTACTS")
	r.may("hal", "PUT /contacts/ida", "")
	created := r.may("hal", "POST /groups", `{"members":["ida"]}`)
	r.has(created["notAdded"], "reason:privacy")
	group := fmt.Sprint("/groups/", created["group"])
	r.may("ida", "PUT /contacts/hal", "")
	r.may("hal", "PUT "+group+"/members/ida", "")
	r.may("ida", "DELETE "+group+"/members/ida", "")
	r.may("ida", "PATCH /users/ida", `{"privacy":{"groups":"NOBODY"}}`)
	r.gets("privacy", "hal", "PUT "+group+"/members/ida", "")
	r.may("ida", "POST "+group+"/join", fmt.Sprintf(`{"code":%q}`, r.may("hal", "POST "+group+"/invites", "")["code"]))
	r.may("ida", "POST /groups", "{}")
	r.may("ida", "GET "+r.group(`{"owner":"hal","members":["ida"]}`), "")
}

func (r ruled) startChats() {
	r.server.set("users-cannot", "start-chats")
	r.may("ann", "PUT /contacts/ben", "")
	r.may("ben", "PUT /contacts/ann", "")
	r.cannotReach("start_chats", "ann", "ben")
	r.cannotReach("start_chats", "ann", "nobody")
	r.writes("", "ann", "ann", plainFields)
	r.may("ann", "POST /statuses", "{"+plainFields+"}")
	r.has(r.may("ben", "GET /statuses", ""), "statuses:[]")

	const contact = " /server/users/ann/contacts/ben"
	r.ask(r.t, 401, "PUT /v1"+contact[1:], r.tokens["ann"], "")
	r.may("backend", "PUT"+contact, "")
	r.may("ann", "PUT /contacts/ben", "")
	r.has(r.may("ben", "GET /statuses", ""), "user:ann")
	r.cannotReach("start_chats", "ben", "ann")

	// Ben can answer a call. Checks keep the order of signals and of sends.
	ann, ben := r.server.listener(r.tokens["ann"]), r.server.listener(r.tokens["ben"])
	ben.expect("drained")
	const texts = "abcdefgh"
	for _, c := range texts {
		ann.write(fmt.Sprintf(`{"signalTo":{"to":{"user":"ben"},"bytes":"AAA%c"}}`, c))
	}
	for _, c := range texts {
		r.has(ben.expect("signal").text, "AAA"+string(c))
	}
	r.may("ben", "POST /signals", `{"to":{"user":"ann"},"bytes":"aGk="}`)
	var ids []string
	for i := range texts {
		ids = append(ids, newID())
		ann.write(sendText(1, newID(), "cat", "no") + "\n" + sendText(2, ids[i], "ben", "hi"))
	}
	for _, id := range ids {
		r.has(ben.expect("deliver").text, id)
	}

	r.may("backend", "DELETE"+contact, "")
	r.writes("start_chats", "ann", "ben", plainFields)
	ann.write(sendText(3, ids[0], "ben", "hi"))
	ann.expect("duplicate")
	r.writes("", "ben", "ann", plainFields)
	r.may("backend", "POST /server/messages", fmt.Sprintf(`{"id":%q,"from":"cat","to":{"user":"ann"}}`, newID()))
	r.writes("", "ann", "cat", plainFields)

	// No permission passes to the next owner of a name.
	r.may("backend", "PUT"+contact, "")
	r.may("backend", "DELETE /server/users/ben", "")
	r.add("ben")
	r.writes("start_chats", "ann", "ben", plainFields)
	r.writes("start_chats", "ben", "ann", plainFields)
}

func (r ruled) groupKeys() {
	const sdkKey = `"kind":"CONTROL","push":"NONE","payloads":[{"user":"eve","device":1,"payload":"4u4B"}]`
	r.group(`{"owner":"fay","type":"CHANNEL","members":["dan","eve","gus"]}`)
	r.writes("start_chats", "dan", "eve", sdkKey)
	group := r.group(`{"owner":"dan","members":["eve"]}`)
	r.writes("start_chats", "dan", "eve", controlFields)
	r.writes("", "dan", "eve", sdkKey)
	r.has(r.may("eve", "GET /messages?conversation=dan", ""), "mentions:[*key]")
	r.may("dan", "PATCH "+group, `{"encrypted":true}`)
	key := r.writes("", "dan", "eve", controlFields)
	dan := r.server.listener(r.tokens["dan"])
	dan.write(fmt.Sprintf(`{"send":{"id":%q,"to":{"user":"eve"},%s}}`, newID(), controlFields))
	dan.expect("sent")
	r.writes("start_chats", "dan", "eve", fmt.Sprintf(`"kind":"CONTROL","payload":%q`, base64.StdEncoding.EncodeToString([]byte(`{"timer":{}}`))))

	// Neither a key nor its removal opens a chat.
	r.may("eve", "POST /messages/ack", fmt.Sprintf(`{"seq":%q}`, r.may("eve", "GET /messages", "")["next"]))
	r.may("dan", fmt.Sprint("DELETE /conversations/eve/messages/", key["id"]), "")
	r.cannotReach("start_chats", "eve", "dan")
	r.writes("start_chats", "dan", "eve", plainFields)
	r.may("eve", "DELETE "+group+"/members/eve", "")
	r.writes("start_chats", "dan", "eve", controlFields)
	r.writes("", "dan", "eve", sdkKey)
}

func (r ruled) lookUp() {
	r.server.set("users-cannot", "look-up")
	r.gets("look_up", "gus", "GET /users?q=dan", "")
	r.gets("look_up", "gus", "POST /contacts/lookup", `{"users":["dan"]}`)
	r.may("gus", "POST /identities", `{"users":["dan"]}`)
	r.server.set("users-cannot", "look-up,start-chats")
	for _, user := range []string{"dan", "nobody"} {
		r.may("gus", "PUT /contacts/"+user, "")
		r.gets("look_up", "gus", "GET /users/"+user, "")
		r.gets("look_up", "gus", "GET /users/"+user+"/identities", "")
		r.gets("look_up", "gus", "POST /users/"+user+"/prekeys/claim", "")
		r.gets("look_up", "gus", "POST /identities", `{"users":["`+user+`"]}`)
		r.gets("look_up", "gus", "POST /prekeys/claim", `{"users":["`+user+`"]}`)
	}
	r.may("gus", "PUT /users/gus/blocks/DAN", "")
	r.has(r.may("gus", "GET /users/gus/blocks", ""), "[DAN]")
	r.may("gus", "GET /users/fay", "")
	r.has(r.may("gus", "POST /identities", `{"users":["dan","fay","nobody"]}`), "devices:[map[device:1 user:fay]] hadKeys:[dan nobody]")
	gus := r.server.listener(r.tokens["gus"])
	for user, shown := range map[string]bool{"fay": true, "dan": false} {
		r.server.listener(r.tokens[user]).expect("drained")
		gus.write(`{"ref":2,"watch":{"users":["` + user + `"]}}`)
		gus.expectPresence(shown)
	}
}

func (r ruled) otherRules() {
	r.server.set("users-cannot", "create-groups,edit-profile,encrypt")
	_, welcome, err := r.server.hello(r.tokens["ann"])
	r.has(fmt.Sprint(welcome, err), "[create-groups edit-profile encrypt]")
	r.gets("create_groups", "ann", "POST /groups", `{"type":"CHANNEL"}`)
	r.gets("edit_profile", "ann", "PATCH /users/ann", `{"about":""}`)
	r.may("ann", "PATCH /users/ann", `{"privacy":{"lastSeen":"NOBODY"}}`)
	r.may("backend", "PUT /server/users/ann", `{"name":"Ann"}`)
	group := r.group(`{"owner":"ann"}`)
	r.gets("encrypt", "ann", "PATCH "+group, `{"encrypted":true}`)
	r.gets("encrypt", "ann", "PUT /prekeys", "{}")
	r.gets("encrypt", "ann", "POST /statuses", `{"kind":"ENCRYPTED","payload":"aGk="}`)
	r.gets("encrypt", "ann", "POST /signals", `{"to":{"user":"cat"},"bytes":"4u4H"}`)
	ann := r.server.listener(r.tokens["ann"])
	for _, fields := range []string{`"kind":"ENCRYPTED"`, `"kind":"CONTROL","payload":"4u4D"`} {
		r.writes("encrypt", "ann", "cat", fields)
		ann.write(fmt.Sprintf(`{"send":{"id":%q,"to":{"group":%q},%s}}`, newID(), strings.TrimPrefix(group, "/groups/"), fields))
		r.has(ann.expect("error").text, `"encrypt"`)
	}
	r.may("backend", "PUT /server/users/cat/ban", "")
	r.gets("banned", "cat", "POST /groups", "{}")
	r.may("backend", "DELETE /server/users/fay/devices/1", "")
	r.gets("device_unlinked", "fay", "POST /groups", "{}")
	r.server.ctl("setting", "unset", "users-cannot")
}

func (r ruled) limit() {
	r.server.set("strangers-per-day", "4") // and 1 for a new account
	r.may("hal", "POST /typing", `{"conversation":{"user":"ben"},"on":true}`)
	r.writes("", "hal", "ida", plainFields) // who has him as a contact
	r.writes("", "hal", "ann", plainFields)
	r.writes("", "hal", "ann", plainFields)
	r.cannotReach("strangers", "hal", "ben")
	if err := r.server.metric(`rookery_rules_refusals_total{reason="strangers"}`, 10); err != nil {
		r.t.Error(err)
	}
	r.group(`{"owner":"hal","members":["ben"],"encrypted":true}`)
	r.writes("", "hal", "ben", controlFields)
	r.has(r.writes("strangers", "hal", "ben", plainFields), "retryAfterMs")
	r.may("backend", "POST /server/messages", fmt.Sprintf(`{"id":%q,"from":"hal","to":{"user":"dan"}}`, newID()))
	r.writes("", "ben", "hal", plainFields)
	r.writes("", "hal", "ben", plainFields)
}
