package talk

import (
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/apps/chat/plain"
)

func changeBy(user, kind, target string, seconds int, text plain.Text) Arrived {
	return Arrived{Conversation: "bob", ID: "c", From: user, Time: hlc(seconds), Body: Body{Kind: kind, ReplyTo: target, Text: text}}
}

func purges(effects []Effect) bool { return slices.Contains(effects, Effect(Purge{})) }

func TestOnlyTheAuthorEditsAndDeletes(t *testing.T) {
	m := online()
	m.Step(fromBob(1, 1, "one"))
	m.Step(Arrived{Conversation: "carol", ID: "c1", From: "carol", Order: 1, Time: hlc(1)})
	elsewhere := changeBy("bob", KindDeletion, "b1", 2, "")
	elsewhere.Conversation = "carol"
	for _, e := range []Arrived{changeBy("alice", KindEdit, "b1", 2, "forged"), changeBy("alice", KindDeletion, "b1", 2, "")} {
		does(t, m, e)
	}
	does(t, m, elsewhere, Save{elsewhere}) // it waits for a target in its own conversation
	want(t, m, "received bob: one\n")

	m.Step(changeBy("bob", KindEdit, "b1", 3, "two"))
	m.Step(changeBy("bob", KindEdit, "b1", 4, "three"))
	does(t, m, changeBy("bob", KindEdit, "b1", 3, "two")) // delivered again
	does(t, m, fromBob(1, 1, "one"))
	want(t, m, "received bob: three\n")

	if !purges(m.Step(changeBy("bob", KindDeletion, "b1", 5, ""))) {
		t.Error("a deletion does not rewrite the history")
	}
	does(t, m, changeBy("bob", KindEdit, "b1", 6, "back"))
	does(t, m, changeBy("bob", KindReaction, "b1", 6, "👍"))
	does(t, m, fromBob(1, 1, "one"))
	want(t, m, "received bob: [deleted]\n")
}

// Without history, the server's removal of a reaction names only its id.
func TestRemovalOfAReactionByItsID(t *testing.T) {
	m := online()
	m.Step(fromBob(1, 1, "one"))
	reaction := changeBy("bob", KindReaction, "b1", 2, "👎")
	reaction.ID = "r"
	m.Step(reaction)

	removal := changeBy("bob", KindDeletion, "r", 3, "")
	removal.Body.RemovedBy = "the server"
	m.Step(removal)
	if l := m.conversations["bob"].Lines[0]; l.Body.Text != "one" || l.Reactions[0].Emoji != "" {
		t.Errorf("the line is now %+v", l)
	}
}

// An own change takes effect only when the server has it.
func TestOwnChange(t *testing.T) {
	m := online()
	m.Step(Submitted{"bob", "a1", "one", at(1)})
	m.Step(changeBy("bob", KindReaction, "a1", 2, "👍")) // it overtakes the result
	m.Step(Settled{Conversation: "bob", ID: "a1", Order: 1, Time: hlc(1)})
	if r := m.Conversation("bob").Lines[0].Reactions; len(r) != 1 || r[0].Emoji != "👍" {
		t.Errorf("reactions: %v", r)
	}
	for _, id := range []string{"a2", "a3"} {
		m.Compose(Composed{Conversation: "bob", ID: id, Typed: "/edit #1 two", Body: Body{Kind: KindEdit, ReplyTo: "a1", Text: "two"}})
	}
	m.Step(Settled{Conversation: "bob", ID: "a2", Refusal: "no"})
	want(t, m, "sent alice: one\nrefused alice: [edit] two (no)\nqueued alice: [edit] two\n")
	m.Step(TookBack{"bob", "a2"})
	m.Step(Settled{Conversation: "bob", ID: "a3", Order: 2, Time: hlc(3)})
	want(t, m, "sent alice: two\n")
	if got := m.Draft("bob"); got != "/edit #1 two" {
		t.Errorf("the draft is %q", got)
	}
}

func TestTarget(t *testing.T) {
	m := online()
	file := fromBob(1, 2, "caption")
	file.Body.Kind, file.Body.File = "image", "{}"
	m.Step(file)
	m.Step(Arrived{Conversation: "bob", ID: "a1", From: "alice", Order: 1, Time: hlc(3)})
	m.Step(fromBob(2, 4, "last"))
	m.Step(fromBob(3, 1, "late, so it does not renumber the others"))
	check := func(line string, number int, textOrError string) {
		t.Helper()
		c, err := Parse(line)
		var l *Line
		if err == nil {
			l, err = m.Target(c)
		}
		if number == 0 && (err == nil || !strings.Contains(err.Error(), textOrError)) || number > 0 && (err != nil || l.Number != number || c.Text != textOrError) {
			t.Errorf("%q: %+v, %+v, %v; want #%d and %q", line, c, l, err, number, textOrError)
		}
	}
	check("/reply 5 minutes", 3, "5 minutes")
	check("/reply #1\nyes", 1, "yes")
	check("/reply #tag", 3, "#tag")
	check("/reply #1", 0, "needs a text")
	check("/react 2 👍", 2, "👍")
	check("/react #9 👍", 0, "no message #9")
	check("/react", 0, "one emoji")
	check("/unreact", 0, "nothing here")
	check("/edit new", 2, "new")
	check("/edit 2 new", 0, "/edit #2")
	check("/edit #3 new", 0, "only bob")
	check("/delete 1", 0, "only bob")
	check("/delete #0", 0, "no message")
	check("/delete 99999999999999999999", 0, "no message")
	check("/delete that", 0, "only a message's number")
	check("/delete", 2, "")
	check("/save ~/a b", 1, "~/a b")
	check("/save 3", 0, "not a file")
	m.Step(changeBy("alice", KindDeletion, "a1", 5, ""))
	check("/delete", 0, "was deleted")
	m.Step(Submitted{"bob", "a2", "waits", at(6)})
	check("/delete", 0, "not sent yet")
	m.Step(Settled{Conversation: "bob", ID: "a2", Refusal: "no links"})
	check("/delete", 0, "was refused; /drop it")
}

// The server counts an unread message until it hears that the message is gone.
func TestUnreadMessagesAreDismissed(t *testing.T) {
	m := New("alice")
	m.Step(fromBob(1, 1, "read"))
	m.Read("bob")
	m.Open = "carol"
	m.Step(fromBob(2, 2, "unread"))
	for i, id := range []string{"b1", "b2"} {
		if got := slices.Contains(m.Step(changeBy("bob", KindDeletion, id, 3, "")), Effect(Dismiss{"bob", uint64(i + 1)})); got != (id == "b2") {
			t.Errorf("%s is dismissed: %v", id, got)
		}
	}
	m.Step(Arrived{Conversation: "bob", ID: "timer", From: "bob", Order: 5, Time: hlc(5), Body: TimerBody(1)})
	m.Step(fromBob(6, 6, "brief"))
	if out := m.Step(Aged{at(6).AddDate(0, 0, 1)}); !slices.Contains(out, Effect(Dismiss{"bob", 6})) {
		t.Errorf("a message that disappears causes %v", out)
	}
}

// The message may be gone on other devices, so the user must see why it is still here.
func TestARefusedRemovalIsShown(t *testing.T) {
	m := online()
	m.Step(Arrived{Conversation: "g_1", ID: "b1", From: "bob", Order: 1, Time: hlc(1), Body: Body{Text: "one"}})
	m.Step(Arrived{Conversation: "g_1", ID: "e1", From: "eve", Order: 2, Time: hlc(2), Body: Body{Kind: KindDeletion, ReplyTo: "b1", Protection: Encrypted}})
	if lines := m.Conversation("g_1").Lines; len(lines) != 2 || lines[0].Body.Text != "one" || lines[1].Body.Kind != "ignored deletion" {
		t.Errorf("lines: %+v", lines)
	}
}

func TestClearedMessagesAreNotUnread(t *testing.T) {
	m := online()
	m.Step(Arrived{Conversation: "carol", ID: "c1", From: "carol", Order: 1, Time: hlc(1)})
	if out := m.Step(Cleared{"carol", hlc(1)}); !slices.Contains(out, Effect(Dismiss{"carol", 1})) {
		t.Errorf("effects: %+v", out)
	}
}
