package talk

import (
	"fmt"
	"testing"
	"time"
)

func encrypted(e Arrived) Arrived {
	e.Body.Protection = Encrypted
	return e
}

// A change can reach a new device before the history that has its target. It must count even
// if the chat restarts in between, with or without a rewrite of its file.
func TestAChangeBeforeTheImportOfItsTarget(t *testing.T) {
	secret := encrypted(fromBob(1, 1, "secret"))
	placeholder := secret
	placeholder.Body = Body{Protection: Unreadable}
	edit, deletion := changeBy("bob", KindEdit, "b1", 2, "edited"), changeBy("bob", KindDeletion, "b1", 3, "")
	reaction := encrypted(changeBy("bob", KindReaction, "b1", 2, "👍"))
	for name, tc := range map[string]struct {
		before    []Event
		shown     string
		reactions int
	}{
		"deletion":            {[]Event{encrypted(edit), encrypted(deletion)}, "[deleted]", 0},
		"edit and reaction":   {[]Event{encrypted(edit), reaction}, "edited", 1},
		"server's copy":       {[]Event{pageOf(placeholder), encrypted(edit), reaction}, "edited", 1},
		"plaintext is forged": {[]Event{edit, deletion}, "secret", 0},
		"not the author":      {[]Event{encrypted(changeBy("alice", KindEdit, "b1", 2, "forged"))}, "secret", 0},
	} {
		running, restarted, rewritten := New("alice"), New("alice"), New("alice")
		for _, e := range tc.before {
			for _, f := range running.Step(e) {
				if save, ok := f.(Save); ok {
					restarted.Step(save.Event)
				}
			}
		}
		for _, e := range append(running.Events(), running.EarlyChanges()...) {
			rewritten.Step(e)
		}
		for _, m := range []*Model{running, restarted, rewritten} {
			m.Step(Imported{Messages: []Arrived{secret}})
			l := m.Conversation("bob").Lines[0]
			if string(l.Body.Display()) != tc.shown || len(l.Reactions) != tc.reactions || len(m.EarlyChanges()) != 0 {
				t.Errorf("%s: got %q with %v, and %v still wait", name, l.Body.Display(), l.Reactions, m.EarlyChanges())
			}
		}
	}
}

// The text of an edit that nobody can see must not stay on the disk.
func TestAnEarlyEditIsErased(t *testing.T) {
	edit := changeBy("bob", KindEdit, "b9", 2, "secret")
	at := time.UnixMilli(int64(edit.Time >> 16))
	timer := fromBob(1, 1, "")
	timer.Body = TimerBody(60)
	for name, events := range map[string][]Event{
		"deleted":     {edit, changeBy("bob", KindDeletion, "b9", 3, "")},
		"cleared":     {edit, Cleared{"bob", hlc(3)}},
		"disappeared": {timer, edit, Aged{at.Add(time.Minute)}},
		"too old":     {edit, Aged{at.Add(earlyChangeLife)}},
	} {
		m := New("alice")
		var last []Effect
		for _, e := range events {
			last = m.Step(e)
		}
		if kept := m.EarlyChanges(); !purges(last) || len(kept) > 0 && kept[0] == Event(edit) {
			t.Errorf("%s: effects %v, kept %v", name, last, kept)
		}
	}
}

// Neither other changes, nor another user's deletions, nor a later timer may end an early deletion.
func TestAnEarlyDeletionStays(t *testing.T) {
	many := func(from, kind string, count int) (events []Event) {
		for i := range count {
			events = append(events, changeBy(from, kind, fmt.Sprint("other", i), 4+i, "x"))
		}
		return events
	}
	deletion, timer := changeBy("bob", KindDeletion, "b1", 3, ""), fromBob(2, 2, "")
	timer.Body = TimerBody(60)
	for name, tc := range map[string]struct {
		later []Event
		kept  int
	}{
		"reactions":           {many("bob", KindReaction, earlyChangesKept+1), earlyChangesKept + 1},
		"own deletions":       {many("bob", KindDeletion, earlyChangesKept+1), earlyChangesKept + 2},
		"another's deletions": {many("alice", KindDeletion, earlyDeletionsKept+1), earlyDeletionsKept},
		"timer":               {[]Event{timer, Aged{at(3600)}}, 1},
	} {
		m := New("alice")
		m.Step(deletion)
		for _, e := range tc.later[:len(tc.later)-2] { // a step for each would be slow
			m.early = append(m.early, e.(Arrived))
		}
		for _, e := range tc.later[len(tc.later)-2:] {
			m.Step(e)
		}
		kept := len(m.EarlyChanges())
		m.Step(Imported{Messages: []Arrived{fromBob(1, 1, "secret")}})
		if shown := m.Conversation("bob").Lines[0].Body.Display(); shown != "[deleted]" || kept != tc.kept {
			t.Errorf("%s: %q is shown, and %d changes were kept, want %d", name, shown, kept, tc.kept)
		}
	}
}
