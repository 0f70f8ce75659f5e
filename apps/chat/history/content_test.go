package history

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/apps/chat/talk"
)

// Files, replies and changes outlive an upgrade and a rewrite, and so does an unsent change.
//
// testdata/1000155.history is Alice's history, written by that commit's `rookery chat`.
// The node was stopped before her last reaction. Never write the file again.
func TestHistoryWithContentOpens(t *testing.T) {
	want := []string{
		"#1 alice: lunch at one?, edited, 👍 bob",
		"#2 bob: yes, re #1",
		"#3 bob: [deleted]",
		"#4 bob: [document menu.txt, 5 bytes] the menu, with a key",
		`unsent: kind 10 {"reaction":{"emoji":"🎉"}} for 01a2b50a-7abb-7c1c-8f7c-33cc69c9f4f8`,
	}
	survivesRewrite(t, "testdata/1000155.history", want)
}

// survivesRewrite checks the conversation with Bob in a copy of a fixture, before and after a rewrite.
func survivesRewrite(t *testing.T, fixture string, want []string) {
	t.Helper()
	data, err := os.ReadFile(fixture)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "history")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, when := range []string{"as written", "rewritten"} {
		h, events, damaged := open(t, path)
		m := talk.New("alice")
		for _, e := range events {
			m.Step(e)
		}
		if got := describe(m.Conversation("bob")); damaged != 0 || !slices.Equal(got, want) {
			t.Errorf("%s: %d damaged lines, and\n got %q\nwant %q", when, damaged, got, want)
		}
		if err := h.Rewrite(m.Events()); err != nil {
			t.Fatal(err)
		}
		h.Close()
	}
}

// Warnings and notices outlive an upgrade and a rewrite.
//
// testdata/e651a98.history is Alice's history, written by that commit's `rookery chat`.
// Never write the file again.
func TestHistoryWithProtectionsOpens(t *testing.T) {
	want := []string{
		"#1 bob: encrypted, encrypted",
		"#2 alice: mine",
		"#3 bob: in the clear, downgraded",
		"#0 bob: bob has a new device (3), which can read nothing until bob approves it",
		"#4 alice: again",
	}
	survivesRewrite(t, "testdata/e651a98.history", want)
}

// Reports that a recipient cannot read outlive an upgrade and a rewrite.
//
// testdata/61a5848.history is Alice's history, written by that commit's `rookery chat`. Bob could
// not read two messages, and she sent one again. Never write the file again.
func TestHistoryWithReportsOpens(t *testing.T) {
	want := []string{
		"#1 alice: first, encrypted",
		"#0 bob: bob has a new device (2), which can read nothing until bob approves it",
		"#2 alice: repeated, encrypted",
		"#3 alice: still unreadable, encrypted, not for bob",
		"#0 bob: the safety number with bob has changed; /safety bob shows it",
	}
	survivesRewrite(t, "testdata/61a5848.history", want)
}

func describe(c *talk.Conversation) (lines []string) {
	for _, l := range c.Lines {
		s := fmt.Sprintf("#%d %s: %s", l.Number, l.From, l.Body.Display())
		if l.Body.Protection != "" {
			s += ", " + string(l.Body.Protection)
		}
		for _, user := range c.CannotRead(l) {
			s += ", not for " + user
		}
		if l.Edited != 0 {
			s += ", edited"
		}
		for _, r := range l.Reactions {
			s += fmt.Sprintf(", %s %s", r.Emoji, r.User)
		}
		if q := c.Quoted(l); q != nil {
			s += fmt.Sprintf(", re #%d", q.Number)
		}
		if strings.Contains(l.Body.File, `"key"`) {
			s += ", with a key"
		}
		lines = append(lines, s)
	}
	for _, p := range c.Unsettled() {
		lines = append(lines, fmt.Sprintf("unsent: kind %d %s for %s", p.Content.Kind, p.Content.Payload, p.Content.Body.ReplyTo))
	}
	return lines
}
