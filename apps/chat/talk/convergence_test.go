package talk

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/rookery-im/rookery/apps/chat/plain"
)

// Events come again after a crash, and a page may be ahead of the mailbox or behind it. None of that
// may change what the user sees in the end. A failure prints its seed.
func TestRepeatsAndPagesGiveTheSameChat(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		peer := rapid.SampledFrom([]string{"bob", "g_1"}).Draw(t, "peer")
		mailbox := drawMailbox(t, peer)
		calm, troubled := player{model: New("me"), peer: peer}, player{model: New("me"), peer: peer}
		for i, e := range mailbox {
			if rapid.Bool().Draw(t, "page") {
				end := rapid.IntRange(0, len(mailbox)).Draw(t, "end")
				troubled.step(historyOf(peer, mailbox[rapid.IntRange(0, end).Draw(t, "start"):end]))
			}
			if rapid.Bool().Draw(t, "compact") {
				troubled.saved = troubled.model.Events()
			}
			calm.step(e)
			troubled.step(e)
			if rapid.Bool().Draw(t, "restart") {
				troubled.restart(troubled.saved)
			}
			troubled.step(mailbox[rapid.IntRange(0, i).Draw(t, "repeat")])
		}

		calm.step(Aged{at(len(mailbox))})
		troubled.step(Aged{at(len(mailbox))})
		if got, want := troubled.show(""), calm.show(""); got != want {
			t.Fatalf("got\n%swant\n%s", got, want)
		}
	})
}

// drawMailbox returns a conversation's entries, one for each second.
func drawMailbox(t *rapid.T, peer string) (mailbox []Event) {
	var targets []string
	for i := range rapid.IntRange(1, 40).Draw(t, "entries") {
		order := uint64(i + 1)
		e := Arrived{Conversation: peer, ID: fmt.Sprint("m", order), Order: order, Time: hlc(i)}
		e.From = rapid.SampledFrom([]string{"bob", "me"}).Draw(t, "from")
		switch kind := rapid.SampledFrom([]string{KindEdit, KindReaction, "", KindDeletion, KindTimer, "receipt"}).Draw(t, "kind"); {
		case kind == "receipt":
			by, upTo := rapid.SampledFrom([]string{peer, "me"}).Draw(t, "by"), rapid.Uint64Range(0, order)
			mailbox = append(mailbox, Receipt{Conversation: peer, By: by, Delivered: upTo.Draw(t, "delivered"), ReadUpTo: upTo.Draw(t, "read")})
			continue
		case kind == KindTimer:
			e.Body = TimerBody(rapid.Uint32Range(0, 20).Draw(t, "seconds"))
		case kind == "" || targets == nil:
			e.Body.Text, targets = "text", append(targets, e.ID)
		default:
			text := rapid.SampledFrom([]plain.Text{plain.Text(e.ID), ""}).Draw(t, "text")
			e.Body = Body{Kind: kind, Text: text, ReplyTo: rapid.SampledFrom(targets).Draw(t, "target")}
		}
		mailbox = append(mailbox, e)
	}
	return mailbox
}

// historyOf returns what the server's history keeps of some entries, by docs/reference/history.md.
func historyOf(peer string, entries []Event) Paged {
	page := Paged{Conversation: peer}
	for _, e := range entries {
		if message, ok := e.(Arrived); ok && !message.Body.isChange() {
			page.Messages = append(page.Messages, withLastChanges(message, entries)...)
		}
	}
	return page
}

func withLastChanges(message Arrived, entries []Event) []Arrived {
	kept := []Arrived{message}
	for _, e := range entries {
		change, _ := e.(Arrived)
		allowed := change.From == message.From || change.Body.Kind == KindReaction
		if change.Body.ReplyTo != message.ID || !allowed {
			continue
		}
		if change.Body.Kind == KindDeletion {
			return []Arrived{change}
		}
		kept = slices.DeleteFunc(kept, func(old Arrived) bool { return old.From == change.From && old.Body.Kind == change.Body.Kind })
		kept = append(kept, change)
	}
	return kept
}
