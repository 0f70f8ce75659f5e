package library

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// An encrypted bot finishes its conversations in any order, and repeats neither a finished message nor a reply.
func TestBot(t *testing.T) {
	url := startNode(t)
	alice, bob := signUp(t, url, "alice"), signUp(t, url, "bob")
	bot := &host{t: t, user: "bot", store: filepath.Join(t.TempDir(), "store")}
	run := func() {
		bot.open(url, `,"encrypt":true`)
		bot.request(`{"call":"run","id":1}`)
	}
	stop := func() {
		bot.call("disconnect", "")
		bot.has(bot.item(`{"id":1,`), `"code":"closed"`)
		bot.Close(1)
	}
	handling := func(text string) (number string) {
		t.Helper()
		item := bot.item(`{"handle":`)
		bot.has(item, fmt.Sprintf(`"text":%q`, text))
		return bot.field(item, "handle")
	}
	run()
	waittest.Until(t, "the keys are published", func() bool { return bot.request(`{"call":"flushKeys"}`) == `{"result":null}` })
	bot.call("encryptionStatus", "")
	alice.restart(url, `,"encrypt":true`)

	bob.call("send", `"to":"bot","content":"plain"`)
	bot.call("reply", `"number":%s,"content":"first"`, handling("plain"))
	alice.has(alice.call("send", `"to":"bot","content":"secret"`), `"encrypted":true`)
	number := handling("secret")
	bot.call("reply", `"number":%s,"content":"streamed"`, number)
	bot.call("handled", `"number":%s,"error":"ValueError"`, number)
	bot.has(bot.item(`"level":"warn"`), "ValueError")
	number = handling("secret")
	reply := bot.call("startReply", `"number":%s`, number)
	bot.call("addToReply", `"number":%s,"reply":%s,"text":"streamed"`, number, reply)
	bot.has(bot.call("finishReply", `"number":%s,"reply":%s`, number, reply), `"duplicate":true`)
	bot.call("reply", `"number":%s,"content":"second"`, number)
	bot.call("handled", `"number":%s`, number)
	bot.has(bot.request(`{"call":"reply","args":{"number":%s,"content":"late"}}`, number), "failed_precondition")
	alice.has(alice.event("message"), `"text":"streamed"`)
	alice.has(alice.event("message"), `"text":"second"`)
	stop()

	run()
	bot.has(bot.call("reply", `"number":%s,"content":"first"`, handling("plain")), `"duplicate":true`)
	alice.call("send", `"to":"bot","content":"next"`)
	handling("next")
	stop()

	bot.store += ".lost"
	run()
	bot.item("this device needs approval")
	bot.request(`{"call":"cancel","args":{"id":1}}`)
	bot.has(bot.item(`{"id":1,`), `"result":null`)
}
