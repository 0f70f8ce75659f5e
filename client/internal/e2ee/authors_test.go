package e2ee

import (
	"testing"
	"time"
)

func TestANewAccountKeyCannotChangeThePast(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	w.setMembers("g_1", "alice", "bob")
	imported := idAt(w.now.Add(-time.Hour))
	write := func(d *device, clockError time.Duration) string {
		w.pass(time.Minute)
		d.queue(Conversation{Group: "g_1"}, "hello")
		id := idAt(w.now.Add(clockError))
		d.outbox[len(d.outbox)-1].ID = id
		w.run()
		return id
	}
	check := func(what string, reader *device, target string, want Protection) {
		t.Helper()
		for _, payload := range []string{`{"edit":{}}`, deletion} {
			if got := alice.controlTo(reader, payload, target).Protection; got != want {
				t.Errorf("%s: %s is %s", what, payload, got)
			}
		}
	}
	old := write(alice, 0)
	for range latestKept {
		write(alice, 0)
	}
	ahead := write(alice, time.Hour)
	check("under the first key", bob, old, Encrypted)

	stale := bob.Secrets(nil)
	alice.offline, bob.offline = true, true
	alice = w.link("alice")
	alice.Reset()
	missed, behind := write(alice, 0), write(alice, -330*time.Second)
	w.pass(time.Minute)
	bob.offline = false
	w.run()
	bob.restart()
	check("an imported message", bob, imported, Unverified)
	check("an old message", bob, old, Unverified)
	check("an old message from a fast clock", bob, ahead, Unverified)
	check("a new message while offline", bob, missed, Encrypted)
	check("a new message from a slow clock", bob, behind, Encrypted)
	for _, vault := range [][]byte{stale, bob.Secrets(nil)} {
		recovered := w.link("bob")
		recovered.Contact("alice") // it pins the new key first
		w.run()
		if err := recovered.Restore(vault); err != nil {
			t.Fatal(err)
		}
		w.run()
		check("after a recovery", recovered, old, Unverified)
	}
	check("at a later device", w.approved(bob), old, Unverified)
	check("at the user's own device", w.approved(alice), old, Encrypted)
	if got := alice.controlTo(bob, `{"reaction":{}}`, old).Protection; got != Encrypted {
		t.Errorf("a reaction is %s", got)
	}
	if err := bob.SetVerified("alice", bob.safetyNumber("alice"), true); err != nil {
		t.Fatal(err)
	}
	check("once verified", bob, old, Encrypted)
}

// A user who resets the key on an approved device still has its messages, and may change them.
// A second reset does not give an impostor that right.
func TestAResetOnAnApprovedDeviceKeepsItsMessages(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	w.setMembers("g_1", "alice", "bob")
	alice.controlTo(bob, "{}", "")
	old := idAt(w.now.Add(-time.Hour))
	for i, want := range []Protection{Encrypted, Encrypted, Unverified, Unverified} {
		if i == 2 {
			alice.offline = true
			alice = w.link("alice")
		}
		alice.Reset()
		w.pass(time.Minute)
		if got := alice.controlTo(bob, deletion, old).Protection; got != want {
			t.Errorf("after reset %d, a deletion is %s", i, got)
		}
	}
}
