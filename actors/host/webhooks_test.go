package host

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/hook"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// newWebhookWorld has real users and groups, whose mailboxes take two messages from each sender.
func newWebhookWorld(t *testing.T, types []string, users ...string) jobWorld {
	filter, err := hook.NewFilter(types, users)
	if err != nil {
		t.Fatal(err)
	}
	w := jobWorld{newChat(t, 8), &manualRunner{}}
	for _, r := range w.each() {
		r.cfg.Jobs, r.cfg.Webhooks = w.runner, filter
	}
	return w
}

// expectEvents compares the events since the last call, each as "key: type order".
func (w jobWorld) expectEvents(want ...string) {
	w.t.Helper()
	w.rest()
	var got []string
	for _, j := range w.runner.open {
		var e storepb.WebhookEvent
		if err := e.UnmarshalVT(j.GetBody()); err != nil {
			w.t.Fatal(err)
		}
		order := e.GetMessage().GetOrder() + e.GetReceipt().GetDelivered() + e.GetReceipt().GetRead() + e.GetChange().GetOrder()
		got = append(got, strings.TrimSuffix(fmt.Sprintf("%s: %v %d", j.GetKey(), hook.Type(e.GetType()), order), " 0"))
	}
	w.runner.finish()
	if !slices.Equal(got, want) {
		w.t.Fatalf("events %q, want %q", got, want)
	}
}

// A repeated send raises nothing, and neither does a message that a block discards or that expires.
func TestOnlyRealChangesRaiseEvents(t *testing.T) {
	w := newWebhookWorld(t, []string{"message.accepted", "message.delivered"})
	alice, bob := w.register("alice"), w.register("bob")
	m := alice.message("hi", 1e9)
	w.must(w.ask("bob", m))
	w.must(w.ask("bob", m))
	w.expectEvents("alice bob: message.accepted 1")
	w.jump(2e9)
	w.must(w.ask("bob", &nodepb.Ask{Asker: "bob", Device: bob.origin.GetDevice(), Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: "alice", Blocked: true}}}))
	w.must(w.ask("bob", alice.message("blocked", 0)))
	w.expectEvents()
}

// A backend that waits for delivered hears of a message that was read before its ack, and only once.
func TestAReadRaisesDelivered(t *testing.T) {
	w := newWebhookWorld(t, []string{"message.delivered", "message.read"})
	alice, bob := w.register("alice"), w.register("bob")
	alice.sendTo("bob")
	bob.markRead("alice", 1)
	w.expectEvents("alice bob: message.delivered 1", "alice bob: message.read 1")
	bob.fetch()
	w.expectEvents()
}

// A bot hears what is for it, in groups too, but not what it says itself.
func TestEventsForNamedUsers(t *testing.T) {
	w := newWebhookWorld(t, nil, "bot")
	phones := w.team("alice", "bob", "bot")
	alice, bot := phones[0], phones[2]
	w.must(w.ask("bob", alice.message("private", 0)))
	w.must(w.ask("alice", bot.message("an answer", 0)))
	w.must(bot.send("an answer"))
	w.expectEvents()
	w.must(w.ask("bot", alice.message("a question", 0)))
	w.must(alice.send("a question"))
	w.expectEvents("alice bot: message.accepted 1", team+": message.accepted 3")
	w.must(w.remove("alice", "bot"))
	w.must(alice.send("private"))
	w.expectEvents()
}

// A full queue refuses the messages for a bot, and drops no event of anybody.
func TestFullQueueStopsOnlyTheSendersOfABot(t *testing.T) {
	w := newWebhookWorld(t, []string{"message.accepted"}, "bot", "bob")
	alice := w.team("alice", "bob")[0]
	w.ask("bot", &nodepb.Ask{Body: &nodepb.Ask_Register{Register: &nodepb.Register{}}})
	for _, r := range w.each() {
		r.SetWebhooks(r.cfg.Webhooks, 1)
	}
	w.must(w.ask("bot", alice.message("1", 0)))
	if f := w.ask("bot", alice.message("2", 0)).GetFault(); f.GetCode() != string(fault.MailboxFull) {
		t.Errorf("while the queue is full: %v", f)
	}
	w.must(w.ask("bob", alice.message("1", 0)))
	w.must(alice.send("1"))
	w.must(alice.send("2"))
	w.expectEvents("alice bot: message.accepted 1", "alice bob: message.accepted 1", team+": message.accepted 2", team+": message.accepted 3")

	w.rest()
	w.must(w.ask("bot", alice.message("2", 0)))
	w.expectEvents("alice bot: message.accepted 2")
}

// Nothing empties the mailbox of a bot without a device, so a quota must not silence it.
func TestFullMailboxOfABot(t *testing.T) {
	w := newWebhookWorld(t, nil, "bot", "linked")
	alice := w.register("alice")
	w.register("linked")
	for _, to := range []string{"bot", "bob", "linked"} {
		w.ask(to, &nodepb.Ask{Body: &nodepb.Ask_Register{Register: &nodepb.Register{}}})
		w.must(w.ask(to, alice.message("1", 0)))
		w.must(w.ask(to, alice.message("2", 0)))
		if f := w.ask(to, alice.message("3", 0)).GetFault(); (f.GetCode() == string(fault.MailboxFull)) == (to == "bot") {
			t.Errorf("the third message to %s: %v", to, f)
		}
	}
	w.expectEvents("alice bot: message.accepted 1", "alice bot: message.accepted 2", "alice bot: message.accepted 3",
		"alice linked: message.accepted 1", "alice linked: message.accepted 2")
}
