package vault

import (
	"fmt"
	"testing"
	"time"
)

func summary(m Message, id string, role role) string {
	return fmt.Sprintf("%s %s %s %x %d %s", m.Conversation.User, m.From.User, id, m.Time, m.Order, role)
}

// A device learns exactly which of its messages the vault lacks, and adds them. What the user has deleted stays out.
func TestAnotherDeviceAddsItsHistory(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	laptop := phone.approveAnother()
	old := w.message(carol, "old")
	if laptop.Edition() != "" {
		t.Fatal("an edition without a vault")
	}
	key := phone.create()
	shared, forgotten := w.message(bob, "shared"), w.message(bob, "forgotten")
	edit := w.control(shared, `{"edit":{"text":"x"}}`)
	laterEdit := edit
	laterEdit.Order++
	phone.record(shared, forgotten, edit)
	phone.Forget(bob, []string{forgotten.ID})
	phone.save()

	compare := Request{Action: Save, Compare: []string{
		summary(old, old.ID, ordinary), summary(shared, shared.ID, ordinary), summary(forgotten, forgotten.ID, ordinary),
		summary(edit, shared.ID, "edit"), summary(laterEdit, shared.ID, "edit"), "",
	}}
	if got := laptop.must(compare).Compared; got != "lhxhll" || laptop.Edition() == "" {
		t.Fatalf("compared %q in the edition %q", got, laptop.Edition())
	}

	var history []*line
	for _, m := range []Message{old, shared, forgotten} {
		history = append(history, newLine(fields{ID: m.ID, Conversation: m.Conversation, From: m.From, Time: number(m.Time), Kind: "TEXT", Payload: m.Payload}))
	}
	if laptop.Add("chats") != errBadHistory || laptop.Add(string(formatHistory(history))) != nil {
		t.Fatal("Add must take a history file, and nothing else")
	}
	if got := laptop.must(compare).Compared; got != "hhxhll" {
		t.Fatalf("after the addition, compared %q", got)
	}
	w.expect(key, "old", "shared", string(edit.Payload))
}

// A key that the user has saved replaces the old one, and a crash after the write is then no problem.
func TestSavedKeyReplacesTheOld(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	old, next := phone.create(), NewKey()
	phone.record(w.message(bob, "kept"))
	phone.save()
	phone.refused(Request{Action: Create, Key: next[1:]}, ReasonMistyped)
	w.expect(old, "kept")

	phone.Start("lost", Request{Action: Create, Key: next})
	w.settle()
	phone.restart()
	w.pass(time.Minute)
	w.expect(next, "kept")
	if s := phone.inspect(); s.Problem != "" || phone.must(Request{Action: Create, Key: next}).Key != next {
		t.Fatalf("%+v", s)
	}
}
