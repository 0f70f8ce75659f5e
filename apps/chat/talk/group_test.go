package talk

import (
	"fmt"
	"strings"
	"testing"
)

// A group's events appear between its messages, but are never unread or marked as read.
func TestGroupEventsAreNotUnread(t *testing.T) {
	m := New("alice")
	m.Step(Arrived{Conversation: "g_a", ID: "b", From: "bob", Order: 2, Time: hlc(2), Body: Body{Text: "hello"}})
	m.Step(Arrived{Conversation: "g_a", ID: "3", From: "g_a", Order: 3, Time: hlc(3), Body: Body{Kind: KindEvent, Text: "bob left"}})
	if n := m.Conversation("g_a").Unread("alice"); n != 1 {
		t.Errorf("%d unread", n)
	}
	m.Step(FocusChanged{AtNewest})
	does(t, m, Opened{"g_a", noon}, Save{ReadHere{"g_a", 2}}, MarkRead{"g_a", 2})
	want(t, m, "received bob: hello\nreceived g_a: bob left\n")
}

// A group reports an expired range once, so a later receipt must not turn it into a tick.
func TestGroupReceiptsAccumulate(t *testing.T) {
	m := New("alice")
	m.Step(Opened{"g_a", noon})
	for i := range 2 {
		m.Step(Submitted{Conversation: "g_a", ID: fmt.Sprint(i), Text: "x", At: noon})
		m.Step(Settled{Conversation: "g_a", ID: fmt.Sprint(i), Order: uint64(2 + i), Time: hlc(i)})
	}
	m.Step(Receipt{Conversation: "g_a", By: "g_a", Delivered: 2, Undelivered: []Range{{2, 2}}})
	m.Step(Receipt{Conversation: "g_a", By: "g_a", Delivered: 3})
	want(t, m, "expired alice: x\ndelivered alice: x\n")
}

// Anybody can add the user to a group of any name, so a name never stands for a user,
// or for one of several groups.
func TestResolve(t *testing.T) {
	m := New("alice")
	for _, n := range []Named{{"bob", "Bob"}, {"g_a", "Book club"}, {"g_b", "twin"}, {"g_c", "Twin"}, {"g_d", "carol"}} {
		m.Step(n)
	}
	for peer, want := range map[string]string{
		"#book  CLUB": "g_a", "carol": "carol", "#carol": "g_d", "g_b": "g_b", "#Bob": "no group is called", "#twin": "use an id: g_b, g_c",
	} {
		if id, err := m.Resolve(peer); id != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q is %q, %v; want %q", peer, id, err, want)
		}
	}
}

func TestParseGroupCommands(t *testing.T) {
	for line, want := range map[string]Command{
		"/group Book club @bob @carol": {Name: "group", Text: "Book club", To: "@bob @carol"},
		"/group #solo":                 {Name: "group", Text: "solo"},
		"/join g_a/code":               {Name: "join", To: "g_a", Text: "code"},
		"/add @bob":                    {Name: "add", To: "bob"},
		"/to #Book club":               {Name: "to", To: "#Book club"},
		"@#solo hello":                 {To: "#solo", Text: "hello"},
	} {
		if got, err := ParseAddressed(line); err != nil || got != want {
			t.Errorf("%q is %+v, %v", line, got, err)
		}
	}
	for _, line := range []string{"/group", "/group @bob", "/group x @g_a", "/join g_a", "/join bob/code", "/add", "/add g_a", "/remove #x", "/block #x", "/leave now"} {
		if got, err := ParseAddressed(line); err == nil {
			t.Errorf("%q is %+v", line, got)
		}
	}
}
