//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

// olderReader is the user ola, whose device 1 has a released SDK and whose device 2 has a current one.
type olderReader struct {
	ruled
	devices [2]string // their tokens
}

func newOlderReader(t *testing.T, flags ...string) olderReader {
	w := &walk{t: t, witness: witness(t), server: startServer(t, append(flags, "--shards", "2", "--rate-requests", "100000/100000")...)}
	r := olderReader{ruled: ruled{w, t, map[string]string{"backend": w.server.apiKey()}}}
	r.add("ann", "ben", "cat")
	for i, version := range []int{0, 2} {
		r.add("ola")
		r.may("ola", "PUT /prekeys", fmt.Sprintf(`{"suite":"rookery.olm.v1","identity":"aGk=","certificate":"aGk=","registrationId":%d}`, version))
		r.devices[i] = r.tokens["ola"]
	}
	return r
}

const keyForOla = `"kind":"CONTROL","push":"NONE","payload":"4u4E","payloads":[{"user":"ola","device":1,"payload":"4u4C"},{"user":"ola","device":2,"payload":"4u4C"}]`

// getsKey sends a key by REST and by WebSocket. The current device always gets it, with the mark.
func (r olderReader) getsKey(from string, olderToo bool) {
	r.t.Helper()
	ids, l := []string{fmt.Sprint(r.writes("", from, "ola", keyForOla)["id"]), newID()}, r.server.listener(r.tokens[from])
	l.write(fmt.Sprintf(`{"send":{"id":%q,"to":{"user":"ola"},%s}}`, ids[1], keyForOla))
	l.expect("sent")
	for i, gets := range []bool{olderToo, true} {
		r.tokens["ola"] = r.devices[i]
		page := r.may("ola", "GET /messages?conversation="+from, "")
		got, want := fmt.Sprint(page), map[bool]string{true: "payload:4u4C", false: "payload:4u4E"}[gets]
		if strings.Count(got, want) != len(ids) || strings.Count(got, "mentions:[*key]") != len(ids) {
			r.t.Errorf("device %d should have two marked messages of %s with %s: %s", i+1, from, want, got)
		}
		r.may("ola", "POST /messages/ack", fmt.Sprintf(`{"seq":%q}`, r.may("ola", "GET /messages", "")["next"]))
	}
}

// A released SDK would show a text that is hidden in a key. So it gets a key only from a user who may
// write to it, or with whom it has shared a group.
func TestRulesKeepKeysFromOlderSDKs(t *testing.T) {
	t.Parallel()
	r := newOlderReader(t, "--users-cannot", "start-chats")
	r.may("backend", "PUT /server/users/ola/contacts/ann", "") // in one direction
	r.group(`{"owner":"ann","type":"CHANNEL","members":["ola"]}`)
	r.getsKey("ann", false)
	group := r.group(`{"owner":"ann","members":["ola"]}`)
	r.getsKey("ann", true)
	r.may("ann", "DELETE "+group+"/members/ola", "") // repairs are still due
	r.getsKey("ann", true)

	r.server.set("users-cannot", "create-groups")
	r.server.set("strangers-per-day", "4") // and 1 for a new account
	r.getsKey("ben", true)
	r.writes("strangers", "ben", "cat", plainFields)
	r.writes("", "cat", "ann", plainFields)
	r.getsKey("cat", false)
}

// The hook decides about such a key too, and about no other.
func TestHookKeepsKeysFromOlderSDKs(t *testing.T) {
	t.Parallel()
	var answer atomic.Value
	answer.Store(`{"allow":true}`)
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer.Load()) }))
	t.Cleanup(hook.Close)
	r := newOlderReader(t, "--before-send-url", hook.URL, "--webhook-secret-file", eventSecretFile(t))
	r.getsKey("ann", true)
	answer.Store(`{"allow":false}`)
	r.getsKey("ann", false)

	answer.Store("nonsense")
	r.writes("unchecked", "ann", "ola", keyForOla)
	r.writes("", "ann", "ben", `"kind":"CONTROL","push":"NONE","payload":"4u4E","payloads":[{"user":"ben","device":1,"payload":"4u4C"}]`)
	r.group(`{"owner":"ann","members":["ola"]}`)
	r.getsKey("ann", true)
}

// A released SDK sends a group's first key after the message, and the reader may have left by then.
func TestKeysOutlastTheirGroup(t *testing.T) {
	t.Parallel()
	r := newOlderReader(t, "--users-cannot", "start-chats,look-up")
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
	r.getsKey("ann", true)
	r.writes("start_chats", "ben", "ola", keyForOla)
}
