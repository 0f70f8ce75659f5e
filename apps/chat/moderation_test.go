package chat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// A report discloses only the chosen messages, and never puts one user's words under another's name.
func TestParseReport(t *testing.T) {
	m := talk.New("alice")
	m.Step(talk.Opened{Conversation: "g_1"})
	for i, from := range []string{"bob", "carol", "bob", "alice"} {
		m.Step(talk.Arrived{Conversation: "g_1", ID: fmt.Sprint("m", i+1), From: from, Order: uint64(i + 1), Time: uint64(i + 1), Body: talk.Body{Text: "hi"}})
	}
	for text, want := range map[string]string{
		"#1 #3 spam and block": "bob, spam, true, m1 hi, m3 hi",
		"@carol is rude":       "carol, is rude, false",
		"#1 #2 spam":           "",
		"@carol #1 spam":       "",
		"#4 spam":              "",
		"#9 spam":              "",
		"#1 and block":         "",
		"spam":                 "",
	} {
		got := ""
		if r, block, err := parseReport(m, text); err == nil {
			got = fmt.Sprintf("%s, %s, %t", r.User, r.Reason, block)
			for _, message := range r.Messages {
				got += fmt.Sprintf(", %s %s", message.ID, message.Payload)
			}
		}
		if got != want {
			t.Errorf("/report %s: got %q, want %q", text, got, want)
		}
	}
}

// The file was chosen under the lock, and its message would leave after the agreement.
func TestPlaintextWaitsForAnUpload(t *testing.T) {
	d := &controller{model: talk.New("alice"), transfers: []*transfer{{to: "bob"}}}
	d.model.Step(talk.Opened{Conversation: "bob"})
	if err := (moderation{d}).allowPlaintext(); err == nil || !strings.Contains(err.Error(), "/cancel") {
		t.Errorf("got %v", err)
	}
}

// The server compares a quote with its own copy, so a file is not reported by its description.
func TestQuoteOfAFile(t *testing.T) {
	sent := &client.Message{Kind: client.KindImage, Payload: []byte(`{"media":{"id":"m_` + strings.Repeat("a", 48) + `","sha256":"` + strings.Repeat("0", 64) + `","name":"a.png","size":"5","caption":"look"}}`)}
	want, err := sent.Content()
	succeed(t, err)
	quote := quoteOf(&talk.Line{Body: body(sent.Kind, sent.Payload, "")})
	if got, err := quote.Content(); err != nil || quote.Kind != sent.Kind || got.String() != want.String() {
		t.Errorf("kind %v: %s, %v", quote.Kind, quote.Payload, err)
	}
}
