//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// keyReader is a server with the users ann, ben, cat and ola. Ola has published keys.
type keyReader struct{ ruled }

func newKeyReader(t *testing.T, flags ...string) keyReader {
	w := &walk{t: t, witness: witness(t), server: startServer(t, append(flags, "--shards", "2", "--rate-requests", "100000/100000")...)}
	r := keyReader{ruled{w, t, map[string]string{"backend": w.server.apiKey()}}}
	r.add("ann", "ben", "cat", "ola")
	r.may("ola", "PUT /prekeys", `{"suite":"rookery.olm.v1","identity":"aGk=","certificate":"aGk=","registrationId":2}`)
	return r
}

const keyForOla = `"kind":"CONTROL","push":"NONE","payload":"4u4E","payloads":[{"user":"ola","device":1,"payload":"4u4C"}]`

// getsKey sends a key by REST and by WebSocket. Ola must get both, with the mark.
func (r keyReader) getsKey(from string) {
	r.t.Helper()
	r.writes("", from, "ola", keyForOla)
	l := r.server.listener(r.tokens[from])
	l.write(fmt.Sprintf(`{"send":{"id":%q,"to":{"user":"ola"},%s}}`, newID(), keyForOla))
	l.expect("sent")

	got := fmt.Sprint(r.may("ola", "GET /messages?conversation="+from, ""))
	if strings.Count(got, "payload:4u4C") != 2 || strings.Count(got, "mentions:[*key]") != 2 {
		r.t.Errorf("Ola should have two marked keys of %s: %s", from, got)
	}
}

// Nothing may hold back a key, so the hook is not asked. The mark keeps apps from showing a text that is hidden in one.
func TestKeysPassTheHookWithAMark(t *testing.T) {
	t.Parallel()
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the hook was asked") }))
	t.Cleanup(hook.Close)
	newKeyReader(t, "--before-send-url", hook.URL, "--webhook-secret-file", eventSecretFile(t)).getsKey("ann")
}

// A group's key can follow its message, and the reader may have left by then.
func TestKeysOutlastTheirGroup(t *testing.T) {
	t.Parallel()
	r := newKeyReader(t, "--users-cannot", "start-chats,look-up")
	r.gets("look_up", "ann", "GET /users/ola/identities", "")
	r.may("ann", "DELETE "+r.group(`{"owner":"ann","members":["ola"]}`), "")
	for _, user := range []string{"ann", "ola"} {
		eventually(t, "the deletion has arrived", func() error {
			if page := fmt.Sprint(r.may(user, "GET /messages", "")); !strings.Contains(page, "deleted") {
				return errors.New(page)
			}
			return nil
		})
	}
	r.server.stop() // so that only the store knows
	r.server.restart()
	r.may("ann", "GET /users/ola/identities", "")
	r.gets("look_up", "ann", "GET /users/ola", "")
	r.getsKey("ann")
	r.writes("start_chats", "ben", "ola", keyForOla)
}
