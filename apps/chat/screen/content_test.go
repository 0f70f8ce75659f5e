package screen

import (
	"testing"

	"github.com/rookery-im/rookery/apps/chat/talk"
)

// A group's timeline with a file, reactions, an edit, replies, a deletion and a transfer.
func TestContent(t *testing.T) {
	m := newWorld().m
	m.Step(talk.Named{User: "g_1", Name: "team"})
	var changes []string
	for i, e := range []talk.Arrived{
		{ID: "1", From: "bob", Body: talk.Body{Kind: "image", Label: "cat.jpg, 12 KB", File: "{}", Text: "mien"}},
		{ID: "2", From: "carol", Body: talk.Body{Text: "secret"}},
		{ID: "3", From: "alice", Body: talk.Body{Text: "nice", ReplyTo: "1"}},
		{ID: "4", From: "bob", Body: talk.Body{Text: "what?", ReplyTo: "2"}},
		{From: "bob", Body: talk.Body{Kind: talk.KindEdit, Text: "mine", ReplyTo: "1"}},
		{From: "carol", Body: talk.Body{Kind: talk.KindDeletion, ReplyTo: "2"}},
		{From: "alice", Body: talk.Body{Kind: talk.KindReaction, Text: "👍", ReplyTo: "1"}},
		{From: "carol", Body: talk.Body{Kind: talk.KindReaction, Text: "🎉", ReplyTo: "1"}},
		{From: "carol", Body: talk.Body{Kind: talk.KindReaction, Text: "👍", ReplyTo: "1"}},
		{From: "bob", Body: talk.Body{Kind: talk.KindReaction, Text: "🎉", ReplyTo: "3"}},
		{From: "bob", Body: talk.Body{Kind: talk.KindReaction, ReplyTo: "3"}},
	} {
		e.Conversation, e.Time = "g_1", hlc(noon)+uint64(i)
		for _, f := range m.Step(e) {
			switch f := f.(type) {
			case talk.Changed:
				changes = append(changes, ChangeOf(m, f, noon))
			case talk.Moved:
				changes = append(changes, LineOf(m, f.Conversation, f.Line, Ticks(), noon))
			}
		}
	}
	m.Step(talk.Opened{Conversation: "g_1", At: noon})
	v := view(100, 16)
	v.Numbers, v.Transfers = true, []Transfer{{What: "sending report.pdf", Percent: 45}}
	f := Render(m, v)
	checkFrame(t, f, v)
	f.Rows = append(f.Rows, changes...)
	golden(t, "content", cursor(f))
	for v.Width = 1; v.Width < 70; v.Width += 4 {
		for v.Height = 1; v.Height < 16; v.Height++ {
			checkFrame(t, Render(m, v), v)
		}
	}
}
