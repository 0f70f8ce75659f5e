package history

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/rookery-im/rookery/apps/chat/talk"
)

// A user who upgrades keeps the scrollback, unsent lines and drafts.
//
// testdata/db1db47.history is Alice's history, written by that release's
// `rookery chat` in a conversation with Bob: in line mode, then with the node
// stopped, then in full screen for the draft. Never write the file again.
func TestReleasedHistoryOpens(t *testing.T) {
	data, err := os.ReadFile("testdata/db1db47.history")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "history")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	at := func(second, nano int) time.Time { return time.Date(2026, 12, 26, 20, 29, second, nano, time.UTC) }
	want := []talk.Event{
		talk.Arrived{Conversation: "bob", ID: "01a2b40b-a836-7019-a45e-d2cb7b7b1ae3", From: "bob", Device: 1, Order: 1, Time: 117854502425788416, Body: talk.Body{Text: "hello, älice"}},
		talk.Arrived{Conversation: "bob", ID: "01a2b40b-a8bd-79ac-ba2c-973a3764e088", From: "bob", Device: 1, Order: 2, Time: 117854502434439168, Body: talk.Body{Text: "second"}},
		talk.ReadHere{Conversation: "bob", Order: 2},
		talk.Queued{Conversation: "bob", ID: "01a2b40b-ab5d-7826-b6ae-9943cfc7e280", Text: "read by bob", At: at(53, 373523831)},
		talk.Settled{Conversation: "bob", ID: "01a2b40b-ab5d-7826-b6ae-9943cfc7e280", Order: 1, Time: 117854502486081536},
		talk.Queued{Conversation: "nobody", ID: "01a2b40b-abfd-7ca4-9b87-e2b193d775df", Text: "dropped", At: at(53, 533826140)},
		talk.Settled{Conversation: "nobody", ID: "01a2b40b-abfd-7ca4-9b87-e2b193d775df", Refusal: "nobody has that name"},
		talk.Dropped{Conversation: "nobody", ID: "01a2b40b-abfd-7ca4-9b87-e2b193d775df"},
		talk.Queued{Conversation: "nobody", ID: "01a2b40b-ac40-7323-b648-c5b6be170fd2", Text: "refused", At: at(53, 600194601)},
		talk.Settled{Conversation: "nobody", ID: "01a2b40b-ac40-7323-b648-c5b6be170fd2", Refusal: "nobody has that name"},
		talk.Receipt{Conversation: "bob", By: "bob", Delivered: 1, ReadUpTo: 1},
		talk.Queued{Conversation: "bob", ID: "01a2b40b-b017-7013-97c7-9d507b3b4e17", Text: "only sent", At: at(54, 582997982)},
		talk.Settled{Conversation: "bob", ID: "01a2b40b-b017-7013-97c7-9d507b3b4e17", Order: 2, Time: 117854502558236672},
		talk.Queued{Conversation: "bob", ID: "01a2b40b-bfe2-7ed7-a551-828c41b5aa2f", Text: "not sent yet", At: at(58, 626964742)},
		talk.Drafted{Conversation: "bob", Text: "half typed"},
	}
	if _, got, damaged := open(t, path); damaged != 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("%d damaged lines, and events\n got %+v\nwant %+v", damaged, got, want)
	}
}

// A released program must skip a paged message without a complaint. It does that for the empty name of nobody.
func TestReleasedProgramsSkipPagedMessages(t *testing.T) {
	want := talk.Arrived{Conversation: "bob", ID: "1", From: "bob", Time: 1, Paged: true, Body: talk.Body{Text: "hi", Mentions: "alice"}}
	line, err := encode(want)
	var old struct{ Is, From, Text string }
	if err != nil || json.Unmarshal(line, &old) != nil || old.Is != isName || old.From+old.Text != "" {
		t.Errorf("%s: %v", line, err)
	}
	if got, err := decode(line); err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}
}

// The wait for an absent user outlasts a restart. Released programs skip its records, as the name of nobody.
func TestAbsenceRecordsOpen(t *testing.T) {
	stored, err := os.ReadFile("testdata/absent.history")
	if err != nil {
		t.Fatal(err)
	}
	written := headerLine
	for _, want := range []talk.Event{talk.Absent{Conversation: "bob", Number: "11111 22222"}, talk.Returned{Conversation: "bob"}} {
		line, _ := encode(want)
		if got, err := decode(line); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
		written += string(line)
	}
	if written != string(stored) {
		t.Errorf("the records have changed:\n%s", written)
	}
}

// Changes keep their ids, by which the server removes a reaction and a recipient reports an edit.
//
// testdata/changes-e29a230.history is Alice's history, as that commit rewrote it. Never write the file again.
func TestHistoryWithIDsOfChangesOpens(t *testing.T) {
	data, err := os.ReadFile("testdata/changes-e29a230.history")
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
		if err := h.Rewrite(m.Events()); err != nil || damaged != 0 {
			t.Fatalf("%s: %d damaged lines, %v", when, damaged, err)
		}
		h.Close()

		c := m.Conversation("bob")
		offer := c.Lines[0]
		if lost := c.LostChanges(offer, "alice"); len(lost) != 1 || lost[0].Change.ID != "edit" || offer.Body.Label != "closed" {
			t.Errorf("%s: %+v has the lost changes %+v", when, offer.Body, lost)
		}

		before := offer.Reactions[0].Emoji
		removal := talk.Body{Kind: talk.KindDeletion, ReplyTo: "reaction", RemovedBy: "the server"}
		m.Step(talk.Arrived{Conversation: "bob", ID: "removal", From: "bob", Order: 2, Time: 1 << 57, Body: removal})
		if after := offer.Reactions[0].Emoji; before != "👎" || after != "" {
			t.Errorf("%s: the reaction is %q before its removal, and %q after it", when, before, after)
		}
	}
}

// A timer's duration does not depend on its wording. The fixture's first two timers have only the label,
// as in 0.4, which must still find it in the third after a rollback.
func TestTimersOpenInBothForms(t *testing.T) {
	stored, err := os.ReadFile("testdata/timers.history")
	if err != nil {
		t.Fatal(err)
	}
	lines := bytes.SplitAfter(stored, []byte("\n"))[1:]
	var timer talk.Arrived
	for i, seconds := range []uint32{86400, 0, 90} {
		e, err := decode(lines[i])
		if timer, _ = e.(talk.Arrived); err != nil || timer.Body != talk.TimerBody(seconds) {
			t.Errorf("%s gives %+v, %v", lines[i], timer.Body, err)
		}
	}
	if line, _ := encode(timer); !bytes.Equal(line, lines[2]) {
		t.Errorf("the record has changed: %s", line)
	}

	timer.Body.Label = "soon"
	line, _ := encode(timer)
	if got, err := decode(line); err != nil || got != timer {
		t.Errorf("with another label: %+v, %v", got, err)
	}
}
