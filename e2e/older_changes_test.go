//go:build e2e

package e2e

import (
	"encoding/base64"
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

// Releases up to 0.8 marked what may be an encrypted edit of the SDK of release 0.2. After an upgrade, the
// backend's option olderChanges still takes those messages, and nothing else.
func TestStoredOlderChangesAreRemoved(t *testing.T) {
	t.Parallel()
	s := newServer(t, "--shards", "2", "--rate-requests", "100000/100000")
	s.begin = running(release("0.8").server(t))
	s.start()
	s.waitReady()
	o := olderChanges{walk: &walk{t: t, witness: witness(t), server: s}, key: s.apiKey()}
	o.alice, o.tablet, o.bob = o.link("alice"), o.link("alice"), o.link("bob")
	group := func() string { return o.createGroup(t, o.alice, `{"members":["bob"]}`) }

	deleted := group()
	checks := []func(){
		o.ofOneAuthor("user", "bob"), o.ofOneAuthor("group", group()), o.ofOneAuthor("group", deleted),
		o.ofTwoOwners(group()),
	}
	o.ask(t, 204, "DELETE /v1/groups/"+deleted, o.alice, "")

	s.stop()
	s.begin = (*exec.Cmd).Start
	s.restart()
	for _, check := range checks {
		check()
	}
}

// olderChanges is the scene. Its methods send messages, and return the check for after the upgrade.
type olderChanges struct {
	*walk
	key, tablet string // the API key, and Alice's second device
}

func (o olderChanges) link(user string) string {
	o.try(o.t, o.client(), "PUT /v1/server/users/"+user, o.key, "")
	return fmt.Sprint(o.ask(o.t, 201, "POST /v1/server/users/"+user+"/devices", o.key, "")["token"])
}

func (o olderChanges) ofOneAuthor(kind, to string) (check func()) {
	t := o.t
	send := func(text, fields string) string {
		id, payload := newID(), fmt.Sprintf(`"payload":%q`, base64.StdEncoding.EncodeToString([]byte("\xE2\xEE"+text)))
		if kind == "user" {
			payload = fmt.Sprintf(`"payloads":[{"user":"bob","device":1,%s},{"user":"alice","device":2,%[1]s}]`, payload)
		}
		o.ask(t, 200, "POST /v1/messages", o.alice, fmt.Sprintf(`{"id":%q,"to":{%q:%q},%s,%s}`, id, kind, to, payload, fields))
		return id
	}
	const control, text = `"kind":"CONTROL"`, `"kind":"ENCRYPTED"`
	earlier, target, edit := send("earlier", control), send("target", text), send("edit", control)
	wanted := map[string]bool{target: false, earlier: true, send("key", control+`,"push":"NONE"`): true, send("later", text): true}

	return func() {
		call := "DELETE /v1/server/users/alice/conversations/" + to + "/messages/" + target + "?olderChanges="
		o.ask(t, 400, call+"yes", o.key, "")
		o.ask(t, 400, strings.Replace(call, "olderChanges", "olderchanges", 1)+"true", o.key, "")
		for _, all := range []bool{false, true} {
			o.ask(t, 204, fmt.Sprint(call, all), o.key, "")
			wanted[edit] = !all
			o.awaitMailbox(t, o.bob, wanted)
			o.awaitMailbox(t, o.tablet, wanted)
		}
	}
}

// ofTwoOwners: the option spares the next owner of the author's name.
func (o olderChanges) ofTwoOwners(group string) (check func()) {
	t, ids := o.t, map[string][]string{}
	for conversation, fields := range map[string]string{
		"olga": `"to":{"user":"bob"},"payloads":[{"user":"bob","device":1,"payload":"4u4B"}]`,
		group:  `"to":{"group":"` + group + `"},"payload":"4u4B"`,
	} {
		for range 2 {
			olga := o.link("olga")
			o.ask(t, 204, "PUT /v1/groups/"+group+"/members/olga", o.alice, "{}")
			for _, kind := range []string{"ENCRYPTED", "CONTROL"} {
				id := newID()
				ids[conversation] = append(ids[conversation], id)
				o.ask(t, 200, "POST /v1/messages", olga, fmt.Sprintf(`{"id":%q,"kind":%q,%s}`, id, kind, fields))
			}
			o.ask(t, 204, "DELETE /v1/server/users/olga", o.key, "")
		}
	}

	return func() {
		for conversation, ids := range ids {
			o.ask(t, 204, "DELETE /v1/server/users/bob/conversations/"+conversation+"/messages/"+ids[0]+"?olderChanges=true", o.key, "")
			o.awaitMailbox(t, o.bob, map[string]bool{ids[1]: false, ids[3]: true})
		}
	}
}
