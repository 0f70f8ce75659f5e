//go:build linux

package openapi

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// ruled is a server whose rules change, with a device for each user.
type ruled struct{ harness.Accounts }

// rules walks the operator's rules, privacy.groups and the limit on strangers.
func (w *walk) rules(t *testing.T) {
	defer func(was *harness.Server) { w.Server = was }(w.Server)
	w.Server = startWalkServer(t, "--shards", "4")
	r := ruled{harness.NewAccounts(t, w.Caller)}
	r.Add(strings.Fields("ann ben cat dan eve fay gus hal ida")...)
	r.privacy()
	r.startChats()
	r.groupKeys()
	r.lookUp()
	r.otherRules()
	r.limit()
}

func (r ruled) has(got any, want string) {
	r.T.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		r.T.Errorf("%v lacks %s", got, want)
	}
}

// cannotReach tries every way from one user to another.
func (r ruled) cannotReach(reason, from, to string) {
	r.T.Helper()
	l, peer := r.Server.Listener(r.Tokens[from]), harness.ConversationText(to)
	for _, way := range [][3]string{
		{"messages", "send", fmt.Sprintf(`{"id":%q,"to":%s,%s}`, harness.NewID(), peer, harness.PlainFields)},
		{"typing", "typing", fmt.Sprintf(`{"conversation":%s,"on":true}`, peer)},
		{"typing", "typing", fmt.Sprintf(`{"conversation":%s,"on":true,"id":%q,"draft":"hi"}`, peer, harness.NewID())},
		{"signals", "signalTo", fmt.Sprintf(`{"to":%s,"bytes":"aGk=","wake":true}`, peer)},
	} {
		r.has(r.Gets(reason, from, "POST /"+way[0], way[2]), "retryable:false")
		l.Write(fmt.Sprintf(`{"ref":7,%q:%s}`, way[1], way[2]))
		r.has(l.Expect("error").Text, `"`+reason+`"`)
	}
	created := r.May(from, "POST /groups", fmt.Sprintf(`{"members":[%q]}`, to))
	r.has(created["notAdded"], "reason:"+reason)
	r.Gets(reason, from, fmt.Sprint("PUT /groups/", created["group"], "/members/", to), "")
}

func (r ruled) privacy() {
	r.has(r.May("ida", "PATCH /users/ida", `{"privacy":{"groups":"CONTACTS"}}`), "groups:CONTACTS")
	r.May("hal", "PUT /contacts/ida", "")
	created := r.May("hal", "POST /groups", `{"members":["ida"]}`)
	r.has(created["notAdded"], "reason:privacy")
	group := fmt.Sprint("/groups/", created["group"])
	r.May("ida", "PUT /contacts/hal", "")
	r.May("hal", "PUT "+group+"/members/ida", "")
	r.May("ida", "DELETE "+group+"/members/ida", "")
	r.May("ida", "PATCH /users/ida", `{"privacy":{"groups":"NOBODY"}}`)
	r.Gets("privacy", "hal", "PUT "+group+"/members/ida", "")
	r.May("ida", "POST "+group+"/join", fmt.Sprintf(`{"code":%q}`, r.May("hal", "POST "+group+"/invites", "")["code"]))
	r.May("ida", "POST /groups", "{}")
	r.May("ida", "GET "+r.Group(`{"owner":"hal","members":["ida"]}`), "")
}

func (r ruled) startChats() {
	r.Server.Set("users-cannot", "start-chats")
	r.May("ann", "PUT /contacts/ben", "")
	r.May("ben", "PUT /contacts/ann", "")
	r.cannotReach("start_chats", "ann", "ben")
	r.cannotReach("start_chats", "ann", "nobody")
	r.Writes("", "ann", "ann", harness.PlainFields)
	r.May("ann", "POST /statuses", "{"+harness.PlainFields+"}")
	r.has(r.May("ben", "GET /statuses", ""), "statuses:[]")

	const contact = " /server/users/ann/contacts/ben"
	r.Ask(r.T, 401, "PUT /v1"+contact[1:], r.Tokens["ann"], "")
	r.May("backend", "PUT"+contact, "")
	r.May("ann", "PUT /contacts/ben", "")
	r.has(r.May("ben", "GET /statuses", ""), "user:ann")
	r.cannotReach("start_chats", "ben", "ann")

	// Ben may not start a chat with Ann, but he may signal back to answer her call. The permission checks must not reorder
	// signals or sends.
	ann, ben := r.Server.Listener(r.Tokens["ann"]), r.Server.Listener(r.Tokens["ben"])
	ben.Expect("drained")
	const texts = "abcdefgh"
	for _, c := range texts {
		ann.Write(fmt.Sprintf(`{"signalTo":{"to":{"user":"ben"},"bytes":"AAA%c"}}`, c))
	}
	for _, c := range texts {
		r.has(ben.Expect("signal").Text, "AAA"+string(c))
	}
	r.May("ben", "POST /signals", `{"to":{"user":"ann"},"bytes":"aGk="}`)
	var ids []string
	for i := range texts {
		ids = append(ids, harness.NewID())
		ann.Write(harness.SendText(1, harness.NewID(), "cat", "no") + "\n" + harness.SendText(2, ids[i], "ben", "hi"))
	}
	for _, id := range ids {
		r.has(ben.Expect("deliver").Text, id)
	}

	r.May("backend", "DELETE"+contact, "")
	r.Writes("start_chats", "ann", "ben", harness.PlainFields)
	ann.Write(harness.SendText(3, ids[0], "ben", "hi"))
	ann.Expect("duplicate")
	r.Writes("", "ben", "ann", harness.PlainFields)
	r.May("backend", "POST /server/messages", fmt.Sprintf(`{"id":%q,"from":"cat","to":{"user":"ann"}}`, harness.NewID()))
	r.Writes("", "ann", "cat", harness.PlainFields)

	// No permission passes to the next owner of a name.
	r.May("backend", "PUT"+contact, "")
	r.May("backend", "DELETE /server/users/ben", "")
	r.Add("ben")
	r.Writes("start_chats", "ann", "ben", harness.PlainFields)
	r.Writes("start_chats", "ben", "ann", harness.PlainFields)
}

func (r ruled) groupKeys() {
	const sdkKey = `"kind":"CONTROL","push":"NONE","payloads":[{"user":"eve","device":1,"payload":"4u4B"}]`
	r.Group(`{"owner":"fay","type":"CHANNEL","members":["dan","eve","gus"]}`)
	r.Writes("start_chats", "dan", "eve", sdkKey)
	group := r.Group(`{"owner":"dan","members":["eve"]}`)
	r.Writes("start_chats", "dan", "eve", harness.ControlFields)
	r.Writes("", "dan", "eve", sdkKey)
	r.has(r.May("eve", "GET /messages?conversation=dan", ""), "mentions:[*key]")
	r.May("dan", "PATCH "+group, `{"encrypted":true}`)
	key := r.Writes("", "dan", "eve", harness.ControlFields)
	dan := r.Server.Listener(r.Tokens["dan"])
	dan.Write(fmt.Sprintf(`{"send":{"id":%q,"to":{"user":"eve"},%s}}`, harness.NewID(), harness.ControlFields))
	dan.Expect("sent")
	r.Writes("start_chats", "dan", "eve", fmt.Sprintf(`"kind":"CONTROL","payload":%q`, base64.StdEncoding.EncodeToString([]byte(`{"timer":{}}`))))

	// Dan has sent Eve a key message. Neither that message nor its deletion allows Eve to start a chat with Dan.
	r.May("eve", "POST /messages/ack", fmt.Sprintf(`{"seq":%q}`, r.May("eve", "GET /messages", "")["next"]))
	r.May("dan", fmt.Sprint("DELETE /conversations/eve/messages/", key["id"]), "")
	r.cannotReach("start_chats", "eve", "dan")
	r.Writes("start_chats", "dan", "eve", harness.PlainFields)
	r.May("eve", "DELETE "+group+"/members/eve", "")
	r.Writes("start_chats", "dan", "eve", harness.ControlFields)
	r.Writes("", "dan", "eve", sdkKey)
}

func (r ruled) lookUp() {
	r.Server.Set("users-cannot", "look-up")
	r.Gets("look_up", "gus", "GET /users?q=dan", "")
	r.Gets("look_up", "gus", "POST /contacts/lookup", `{"users":["dan"]}`)
	r.May("gus", "POST /identities", `{"users":["dan"]}`)
	r.Server.Set("users-cannot", "look-up,start-chats")
	for _, user := range []string{"dan", "nobody"} {
		r.May("gus", "PUT /contacts/"+user, "")
		r.Gets("look_up", "gus", "GET /users/"+user, "")
		r.Gets("look_up", "gus", "GET /users/"+user+"/identities", "")
		r.Gets("look_up", "gus", "POST /users/"+user+"/prekeys/claim", "")
		r.Gets("look_up", "gus", "POST /identities", `{"users":["`+user+`"]}`)
		r.Gets("look_up", "gus", "POST /prekeys/claim", `{"users":["`+user+`"]}`)
	}
	r.May("gus", "PUT /users/gus/blocks/DAN", "")
	r.has(r.May("gus", "GET /users/gus/blocks", ""), "[DAN]")
	r.May("gus", "GET /users/fay", "")
	r.has(r.May("gus", "POST /identities", `{"users":["dan","fay","nobody"]}`), "devices:[map[device:1 user:fay]] hadKeys:[dan nobody]")
	gus := r.Server.Listener(r.Tokens["gus"])
	for user, shown := range map[string]bool{"fay": true, "dan": false} {
		r.Server.Listener(r.Tokens[user]).Expect("drained")
		gus.Write(`{"ref":2,"watch":{"users":["` + user + `"]}}`)
		gus.ExpectPresence(shown)
	}
}

func (r ruled) otherRules() {
	r.Server.Set("users-cannot", "create-groups,edit-profile,encrypt")
	_, welcome, err := r.Server.Hello(r.Tokens["ann"])
	r.has(fmt.Sprint(welcome, err), "[create-groups edit-profile encrypt]")
	r.Gets("create_groups", "ann", "POST /groups", `{"type":"CHANNEL"}`)
	r.Gets("edit_profile", "ann", "PATCH /users/ann", `{"about":""}`)
	r.May("ann", "PATCH /users/ann", `{"privacy":{"lastSeen":"NOBODY"}}`)
	r.May("backend", "PUT /server/users/ann", `{"name":"Ann"}`)
	group := r.Group(`{"owner":"ann"}`)
	r.Gets("encrypt", "ann", "PATCH "+group, `{"encrypted":true}`)
	r.Gets("encrypt", "ann", "PUT /prekeys", "{}")
	r.Gets("encrypt", "ann", "POST /statuses", `{"kind":"ENCRYPTED","payload":"aGk="}`)
	r.Gets("encrypt", "ann", "POST /signals", `{"to":{"user":"cat"},"bytes":"4u4H"}`)
	ann := r.Server.Listener(r.Tokens["ann"])
	for _, fields := range []string{`"kind":"ENCRYPTED"`, `"kind":"CONTROL","payload":"4u4D"`} {
		r.Writes("encrypt", "ann", "cat", fields)
		ann.Write(fmt.Sprintf(`{"send":{"id":%q,"to":{"group":%q},%s}}`, harness.NewID(), strings.TrimPrefix(group, "/groups/"), fields))
		r.has(ann.Expect("error").Text, `"encrypt"`)
	}
	r.May("backend", "PUT /server/users/cat/ban", "")
	r.Gets("banned", "cat", "POST /groups", "{}")
	r.May("backend", "DELETE /server/users/fay/devices/1", "")
	r.Gets("device_unlinked", "fay", "POST /groups", "{}")
	r.Server.Ctl("setting", "unset", "users-cannot")
}

func (r ruled) limit() {
	r.Server.Set("strangers-per-day", "4") // and 1 for a new account
	r.May("hal", "POST /typing", `{"conversation":{"user":"ben"},"on":true}`)
	r.Writes("", "hal", "ida", harness.PlainFields) // who has him as a contact
	r.Writes("", "hal", "ann", harness.PlainFields)
	r.Writes("", "hal", "ann", harness.PlainFields)
	r.cannotReach("strangers", "hal", "ben")
	if err := r.Server.Metric(`rookery_rules_refusals_total{reason="strangers"}`, 10); err != nil {
		r.T.Error(err)
	}
	r.Group(`{"owner":"hal","members":["ben"],"encrypted":true}`)
	r.Writes("", "hal", "ben", harness.ControlFields)
	r.has(r.Writes("strangers", "hal", "ben", harness.PlainFields), "retryAfterMs")
	r.May("backend", "POST /server/messages", fmt.Sprintf(`{"id":%q,"from":"hal","to":{"user":"dan"}}`, harness.NewID()))
	r.Writes("", "ben", "hal", harness.PlainFields)
	r.Writes("", "hal", "ben", harness.PlainFields)
}
