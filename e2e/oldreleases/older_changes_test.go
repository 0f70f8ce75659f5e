//go:build linux

package oldreleases

import (
	"encoding/base64"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Releases up to 0.8 marked what may be an encrypted edit of the SDK of release 0.2. After an upgrade, the
// backend's option olderChanges still takes those messages, and nothing else.
func TestStoredOlderChangesAreRemoved(t *testing.T) {
	t.Parallel()
	s := harness.NewServer(t, "--shards", "2", "--rate-requests", "100000/100000")
	s.Begin = harness.Running(harness.Release("0.8").Server(t))
	s.Start()
	s.WaitReady()
	o := olderChanges{Caller: harness.NewCaller(t, s), key: s.APIKey()}
	o.alice, o.tablet, o.bob = o.link("alice"), o.link("alice"), o.link("bob")
	group := func() string { return o.CreateGroup(t, o.alice, `{"members":["bob"]}`) }

	deleted := group()
	checks := []func(){
		o.ofOneAuthor("user", "bob"), o.ofOneAuthor("group", group()), o.ofOneAuthor("group", deleted),
		o.ofTwoOwners(group()),
	}
	o.Ask(t, 204, "DELETE /v1/groups/"+deleted, o.alice, "")

	s.Stop()
	s.Begin = (*exec.Cmd).Start
	s.Restart()
	for _, check := range checks {
		check()
	}
}

// olderChanges is the scene. Its methods send messages, and return the check for after the upgrade.
type olderChanges struct {
	*harness.Caller
	key                string // the API key
	alice, tablet, bob string // tokens; the tablet is Alice's second device
}

func (o olderChanges) link(user string) string {
	o.Try(o.T, o.Client(), "PUT /v1/server/users/"+user, o.key, "")
	return fmt.Sprint(o.Ask(o.T, 201, "POST /v1/server/users/"+user+"/devices", o.key, "")["token"])
}

func (o olderChanges) ofOneAuthor(kind, to string) (check func()) {
	t := o.T
	send := func(text, fields string) string {
		id, payload := harness.NewID(), fmt.Sprintf(`"payload":%q`, base64.StdEncoding.EncodeToString([]byte("\xE2\xEE"+text)))
		if kind == "user" {
			payload = fmt.Sprintf(`"payloads":[{"user":"bob","device":1,%s},{"user":"alice","device":2,%[1]s}]`, payload)
		}
		o.Ask(t, 200, "POST /v1/messages", o.alice, fmt.Sprintf(`{"id":%q,"to":{%q:%q},%s,%s}`, id, kind, to, payload, fields))
		return id
	}
	const control, text = `"kind":"CONTROL"`, `"kind":"ENCRYPTED"`
	earlier, target, edit := send("earlier", control), send("target", text), send("edit", control)
	wanted := map[string]bool{target: false, earlier: true, send("key", control+`,"push":"NONE"`): true, send("later", text): true}

	return func() {
		call := "DELETE /v1/server/users/alice/conversations/" + to + "/messages/" + target + "?olderChanges="
		o.Ask(t, 400, call+"yes", o.key, "")
		o.Ask(t, 400, strings.Replace(call, "olderChanges", "olderchanges", 1)+"true", o.key, "")
		for _, all := range []bool{false, true} {
			o.Ask(t, 204, fmt.Sprint(call, all), o.key, "")
			wanted[edit] = !all
			awaitMailbox(o.Caller, t, o.bob, wanted)
			awaitMailbox(o.Caller, t, o.tablet, wanted)
		}
	}
}

// ofTwoOwners: the option spares the next owner of the author's name.
func (o olderChanges) ofTwoOwners(group string) (check func()) {
	t, ids := o.T, map[string][]string{}
	for conversation, fields := range map[string]string{
		"olga": `"to":{"user":"bob"},"payloads":[{"user":"bob","device":1,"payload":"4u4B"}]`,
		group:  `"to":{"group":"` + group + `"},"payload":"4u4B"`,
	} {
		for range 2 {
			olga := o.link("olga")
			o.Ask(t, 204, "PUT /v1/groups/"+group+"/members/olga", o.alice, "{}")
			for _, kind := range []string{"ENCRYPTED", "CONTROL"} {
				id := harness.NewID()
				ids[conversation] = append(ids[conversation], id)
				o.Ask(t, 200, "POST /v1/messages", olga, fmt.Sprintf(`{"id":%q,"kind":%q,%s}`, id, kind, fields))
			}
			o.Ask(t, 204, "DELETE /v1/server/users/olga", o.key, "")
		}
	}

	return func() {
		for conversation, ids := range ids {
			o.Ask(t, 204, "DELETE /v1/server/users/bob/conversations/"+conversation+"/messages/"+ids[0]+"?olderChanges=true", o.key, "")
			awaitMailbox(o.Caller, t, o.bob, map[string]bool{ids[1]: false, ids[3]: true})
		}
	}
}

// awaitMailbox waits until a device's mailbox has or lacks each id.
func awaitMailbox(c *harness.Caller, t *testing.T, token string, wanted map[string]bool) {
	t.Helper()
	harness.Eventually(t, "the mailbox has what stays", func() error {
		out := fmt.Sprint(c.Ask(t, 200, "GET /v1/messages", token, ""))
		for id, want := range wanted {
			if strings.Contains(out, id) != want {
				return fmt.Errorf("%s should be there: %v, in %s", id, want, out)
			}
		}
		return nil
	})
}
