//go:build linux

package messaging

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

const keyForOla = `"kind":"CONTROL","push":"NONE","payload":"4u4E","payloads":[{"user":"ola","device":1,"payload":"4u4C"}]`

// getsKey sends Ola an encryption key twice, by REST and by WebSocket. Ola must get both messages, each with "*key" in
// its mentions.
func getsKey(r harness.KeyReader, from string) {
	r.T.Helper()
	r.Writes("", from, "ola", keyForOla)
	l := r.Server.Listener(r.Tokens[from])
	l.Write(fmt.Sprintf(`{"send":{"id":%q,"to":{"user":"ola"},%s}}`, harness.NewID(), keyForOla))
	l.Expect("sent")

	got := fmt.Sprint(r.May("ola", "GET /messages?conversation="+from, ""))
	if strings.Count(got, "payload:4u4C") != 2 || strings.Count(got, "mentions:[*key]") != 2 {
		r.T.Errorf("Ola should have two marked keys of %s: %s", from, got)
	}
}

// A message that carries an encryption key must never be blocked, so it bypasses the before-send hook. A sender could
// disguise ordinary text as a key to avoid the hook. The server therefore adds the marker "*key" to the message's
// mentions, which tells apps not to display the message.
func TestKeysPassTheHookWithAMark(t *testing.T) {
	t.Parallel()
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the hook was asked") }))
	t.Cleanup(hook.Close)
	getsKey(harness.NewKeyReader(t, "--before-send-url", hook.URL, "--webhook-secret-file", harness.EventSecretFile(t)), "ann")
}

// The key for a group message can arrive after the message, when the reader may already have left the group.
func TestKeysOutlastTheirGroup(t *testing.T) {
	t.Parallel()
	r := harness.NewKeyReader(t, "--users-cannot", "start-chats,look-up")
	r.Gets("look_up", "ann", "GET /users/ola/identities", "")
	r.May("ann", "DELETE "+r.Group(`{"owner":"ann","members":["ola"]}`), "")
	for _, user := range []string{"ann", "ola"} {
		harness.Eventually(t, "the deletion has arrived", func() error {
			if page := fmt.Sprint(r.May(user, "GET /messages", "")); !strings.Contains(page, "deleted") {
				return errors.New(page)
			}
			return nil
		})
	}
	r.Server.Stop() // so that only the store knows
	r.Server.Restart()
	r.May("ann", "GET /users/ola/identities", "")
	r.Gets("look_up", "ann", "GET /users/ola", "")
	getsKey(r, "ann")
	r.Writes("start_chats", "ben", "ola", keyForOla)
}
