package talk

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/apps/chat/plain"
)

func numberedMessage(n int, text string, p Protection) Arrived {
	return Arrived{Conversation: "bob", From: "bob", ID: fmt.Sprint(n), Order: uint64(n), Time: uint64(n), Body: Body{Text: plain.Text(text), Protection: p}}
}

func changeTo(n int, kind string, p Protection) Arrived {
	return Arrived{Conversation: "bob", From: "bob", Time: 99, Body: Body{Kind: kind, Text: "changed", ReplyTo: fmt.Sprint(n), Protection: p}}
}

func pageOf(messages ...Arrived) Paged { return Paged{Conversation: "bob", Messages: messages} }

// Pages, live messages and the device's own history overlap in any order, and a page may be forged.
func TestPagesMerge(t *testing.T) {
	a, b, c := numberedMessage(1, "a", ""), numberedMessage(2, "b", ""), numberedMessage(3, "c", "")
	secret, forged := numberedMessage(1, "secret", Encrypted), numberedMessage(1, "forged", Downgraded)
	for name, tc := range map[string]struct {
		events    []Event
		want      string
		announced int
	}{
		"overlap":               {[]Event{b, pageOf(a, b, c), c}, "a b c", 2},
		"edit":                  {[]Event{pageOf(a, changeTo(1, KindEdit, ""))}, "changed", 0},
		"deleted while loading": {[]Event{changeTo(1, KindDeletion, ""), pageOf(a, b)}, "[deleted] b", 0},
		"cleared while loading": {[]Event{Cleared{"bob", 2}, pageOf(a, b), c}, "c", 1},
		"forged afterwards":     {[]Event{secret, pageOf(forged, changeTo(1, KindEdit, Downgraded), changeTo(1, KindDeletion, ""))}, "secret", 1},
		"forged before":         {[]Event{pageOf(forged, changeTo(1, KindDeletion, Downgraded)), secret}, "secret", 1},
		"imported":              {[]Event{pageOf(numberedMessage(1, "", Unreadable)), Imported{Messages: []Arrived{secret}}}, "secret", 0},
		"draft":                 {[]Event{Typing{Conversation: "bob", From: "bob", On: true, ID: "1", Draft: "x"}, a, Typing{Conversation: "bob", From: "bob", On: true, ID: "1", Draft: "x"}}, "a", 1},
	} {
		m, restarted, announced := New("alice"), New("alice"), 0
		m.at("bob").StartPage(nil, 1)
		for _, e := range tc.events {
			for _, f := range m.Step(e) {
				switch f := f.(type) {
				case Save:
					restarted.Step(f.Event)
				case Moved:
					announced++
				}
			}
		}
		for _, c := range []*Conversation{m.at("bob"), restarted.at("bob")} {
			var texts []string
			for _, l := range slices.Concat(c.Lines, c.Writing) {
				texts = append(texts, string(l.Body.Display()))
			}
			if got := strings.Join(texts, " "); got != tc.want || announced != tc.announced {
				t.Errorf("%s: %q with %d announced, want %q with %d", name, got, announced, tc.want, tc.announced)
			}
		}
	}
}

// The device may have the only copy of an encrypted message.
func TestPagesDisplaceNothing(t *testing.T) {
	m, page := New("alice"), pageOf()
	m.Step(numberedMessage(1, "secret", Encrypted))
	for n := range 2 * linesKept {
		page.Messages = append(page.Messages, numberedMessage(n+2, "flood", ""))
	}
	m.Step(page)
	m.Step(numberedMessage(3*linesKept, "secret", Encrypted))
	if shown, kept := len(m.at("bob").Lines), len(m.Events()); shown != 2*linesKept+2 || kept != 2 {
		t.Errorf("%d lines are shown, and %d kept", shown, kept)
	}
}

// Punctuation and mail addresses must notify nobody.
func TestMentions(t *testing.T) {
	if got := Mentions("@bob, ask (@c.d) or @bob. Not me@example.com, @ or @g_1"); !slices.Equal(got, []string{"bob", "c.d"}) {
		t.Errorf("got %q", got)
	}
}

// The server's copy of an encrypted message is unreadable, also for a device that has shown it.
func TestListShowsWhatTheDeviceHasDecrypted(t *testing.T) {
	m := New("alice")
	a := Arrived{Conversation: "bob", From: "bob", ID: "1", Order: 1, Time: 1, Body: Body{Text: "hello", Protection: Encrypted}}
	m.Step(a)
	a.Body = Body{Protection: Unreadable}
	if got := m.AsShown(a).Body.Text; got != "hello" {
		t.Errorf("the list shows %q", got)
	}
}
