package library

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/nettest"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// Closing takes back no send and changes no order, and only an ack takes an event.
func TestNothingIsLost(t *testing.T) {
	url := startNode(t)
	alice, bob := signUp(t, url, "alice"), signUp(t, url, "bob")
	alice.restart("http://"+nettest.FreeAddress(t), `,"password":""`)
	alice.field(alice.request(`{"call":"send","timeout":1,"args":{"to":"bob","content":"0"}}`), "error", "queuedId")
	for i := 1; i < 20; i++ {
		alice.request(`{"call":"send","id":%d,"args":{"to":"bob","content":"%[1]d"}}`, i)
	}
	alice.request(`{"call":"disconnect","id":20}`)
	last := alice.item(`{"id":19,`)
	alice.has(last, `"code":"closed"`)
	alice.has(alice.item(`"stopped":`), `"code":"closed"`)
	alice.restart(url, "")
	for range 19 {
		alice.field(alice.event("settled"), "sent")
	}
	alice.has(alice.event("settled"), alice.field(last, "error", "queuedId"))

	bob.has(bob.item(`"type":"message"`), `"text":"0"`)
	for i := range 20 {
		if i < 3 {
			bob.restart(url, "")
		}
		bob.has(bob.event("message"), fmt.Sprintf(`"text":"%d"`, i))
	}

	// A cancel that crosses the answer must not hide a refusal.
	alice.request(`{"call":"send","id":1,"args":{"to":"nobody","content":"hello"}}`)
	alice.item(`{"id":1,`)
	alice.call("cancel", `"id":1`)
	alice.has(alice.event("settled"), `"to":"nobody","error":{"code":"not_found"`)
}

// Each kind of value passes through the codecs and a real node unchanged.
func TestValuesArrive(t *testing.T) {
	url := startNode(t)
	alice, bob := signUp(t, url, "alice"), signUp(t, url, "Bob")
	group := alice.field(alice.call("createGroup", `"name":"Club","description":"Books","members":["Bob"],"data":{"order":7}`), "group", "id")
	bob.has(bob.event("groupChanged"), `"change":"created"`)
	alice.has(alice.call("updateGroup", `"group":%s,"description":"","whoMaySend":"admins"`, group), `"name":"Club","description":"","icon":"","whoMaySend":"admins"`)
	bob.has(bob.call("groups", ""), `"data":{"order":7}`)
	alice.call("send", `"to":%s,"content":"good morning"`, group)
	bob.has(bob.event("message"), `"conversation":`+group)
	bob.has(bob.call("history", `"conversation":%s,"limit":1`, group), `"text":"good morning"`)
	alice.has(alice.call("lookupUsersAnyCase", `"users":["bob"]`), `["Bob"]`)
	waittest.Until(t, "the directory lists Bob", func() bool { return strings.Contains(alice.call("searchUsers", `"text":"bo"`), `"user":"Bob"`) })
	export := filepath.Join(t.TempDir(), "export.zip")
	alice.call("exportAccount", `"path":%q`, export)
	alice.has(alice.request(`{"call":"exportAccount","args":{"path":%q}}`, export), `"already_exists"`)

	for _, h := range []*host{alice, bob} {
		h.restart(url, `,"encrypt":true`)
		h.has(h.call("encryptionStatus", ""), `"approved":true`)
	}
	alice.request(`{"call":"upload","id":1,"progress":true,"args":{"data":"AAEC","name":"a.bin"}}`)
	alice.item(`"progress":{"done":19,"total":19}`)
	file := alice.field(alice.item(`{"id":1,"result"`), "result")
	bob.has(bob.call("readMedia", `"media":%s`, bob.field(file, "media")), `"AAEC"`)
	target := `""`
	for _, content := range []string{
		file,
		`{"type":"raw","kind":"text","payload":"/w=="}`,
		`{"type":"location","latitude":0,"longitude":-1.5,"forwarded":true}`,
		`{"type":"contact","phones":["1"]}`,
		`{"type":"custom","customType":"offer","data":{"price":5},"text":"Five"}`,
		`{"type":"text","text":"a\u0000\"🐦"}`,
		`{"type":"reaction","emoji":""}`,
		`{"type":"edit","text":"b"}`,
		`{"type":"delete"}`,
		`{"type":"timer","seconds":600}`,
	} {
		sent := alice.call("send", `"to":"Bob","content":%s,"replyTo":%s`, content, target)
		if strings.HasPrefix(content, `{"type":"text"`) {
			target = alice.field(sent, "id")
		} else if content == `{"type":"delete"}` {
			target = `""`
		}
		got := bob.event("message")
		bob.has(got, `"content":`+content)
		bob.has(got, `"protection":"encrypted"`)
	}
}

// The application's refusal of a token stops the client, and any other failure is tried again.
func TestTokenSource(t *testing.T) {
	h := &host{t: t}
	h.open("http://"+nettest.FreeAddress(t), `,"password":"","tokenSource":true,"backoff":1`)
	h.call("connect", "")
	h.call("answerToken", `"number":%s,"error":"the backend is down"`, h.field(h.item(`{"token"`), "token"))
	h.call("answerToken", `"number":%s,"error":"logged out","refused":true`, h.field(h.item(`{"token"`), "token"))
	stopped := h.item(`"stopped":`)
	h.has(stopped, `"unauthenticated"`)
	h.has(stopped, "logged out")
}

// Calls from many threads that meet a close either work or get closed.
func TestCloseAmongCalls(t *testing.T) {
	h := &host{t: t, store: ":memory:"}
	h.open("http://"+nettest.FreeAddress(t), `,"password":"","tokenSource":true`)
	h.call("connect", "")
	var started, threads sync.WaitGroup
	for i := range 12 {
		started.Add(1)
		threads.Go(func() {
			answer := ""
			for started.Done(); !strings.HasPrefix(answer, `{"error"`); {
				switch i % 3 {
				case 0:
					answer = string(h.Next(1, -1))
				case 1:
					answer = h.request(`{"call":"send","args":{"to":"bob","content":"hi"}}`)
				default:
					answer = h.request(`{"call":"unsent"}`)
				}
			}
			if !strings.Contains(answer, `"code":"closed"`) {
				t.Errorf("thread %d got %s", i, answer)
			}
		})
	}
	started.Wait()
	h.has(string(h.Close(1)), `{"result":null}`)
	threads.Wait()
}
