package e2ee

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"
)

// These tests are about the lock that an application shows after Lookup.

func (d *device) showsLock(c Conversation) bool {
	return d.w.until(func() Sealed { return d.Lookup(c) }).wouldEncrypt()
}

// Alice has never seen Bob's keys, and has the lock only from the server's word that he had some.
func TestALockOutlastsWhatBecomesOfALoggedOutUser(t *testing.T) {
	for name, happens := range map[string]func(*world, *device){
		"his new device has no keys yet": func(w *world, _ *device) { w.linkPlain("bob") },
		"the server forgets his keys":    func(w *world, _ *device) { w.hadKeys["bob"] = false },
		"she restarts, too": func(w *world, alice *device) {
			w.hadKeys["bob"] = false
			alice.restart()
		},
		"her next device sends her outbox": func(w *world, alice *device) {
			w.hadKeys["bob"] = false
			inherited := alice.ForSuccessor()
			w.unlink(alice.env.self)
			next := w.linkPlain("alice")
			alice.listed, alice.records = next.listed, map[string][]byte{}
			w.devices[len(w.devices)-1] = alice
			for _, r := range inherited {
				alice.records[r.Key] = r.Value
			}
			alice.restart()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, toBob := newWorld(t), Conversation{User: "bob"}
			alice := w.link("alice")
			w.unlink(w.link("bob").env.self)
			if !alice.showsLock(toBob) {
				t.Fatal("the chat has no lock")
			}

			happens(w, alice)
			w.pass(time.Hour)
			alice.send("bob", "secret")
			w.pass(setupTime)
			w.expectHidden("secret")
			alice.expectRefused(ReasonNoReader)
			if s := w.until(func() Sealed { return alice.EncryptSignal("bob", nil) }); s.Refusal == nil {
				t.Errorf("a signal: %+v", s)
			}
			if s := w.until(func() Sealed { return alice.LookupDraft(toBob, "1") }); !s.Encrypted {
				t.Errorf("a draft: %+v", s)
			}
		})
	}
}

func TestAUserWhoIsLoggingInGetsNoPlaintextFromAStranger(t *testing.T) {
	w := newWorld(t)
	alice := w.link("alice")
	w.unlink(w.link("bob").env.self)
	bob := w.linkPlain("bob")
	w.setMembers("g_1", "alice", "bob")
	alice.send("g_1", "secret")

	alice.queue(Conversation{User: "bob"}, "secret")
	alice.step()
	bob.mailbox, bob.offline = nil, false
	bob.restart()
	w.run()
	w.expectHidden("secret")
	bob.expect("encrypted secret")
}

// A group's creator may still add a bot, and the group then stays plain.
func TestAGroupOfOneHasNoLockBeforeItsFirstMessage(t *testing.T) {
	w, group := newWorld(t), Conversation{Group: "g_1"}
	alice := w.link("alice")
	w.setMembers("g_1", "alice")
	if alice.showsLock(group) {
		t.Error("the group has a lock that a bot would remove")
	}
	if s := w.until(func() Sealed { return alice.LookupDraft(group, "1") }); !s.Encrypted {
		t.Errorf("the draft of a message that will be encrypted: %+v", s)
	}

	alice.send("g_1", "secret")
	w.linkPlain("bot")
	w.setMembers("g_1", "alice", "bot")
	alice.send("g_1", "secret")
	w.expectHidden("secret")
	if !alice.showsLock(group) {
		t.Error("the group has no lock after its first message")
	}
}

// Alice has seen both chats as plain while Bob was signing up.
func TestTheFirstMessageToANewUserIsEncrypted(t *testing.T) {
	for _, c := range []Conversation{{User: "bob"}, {Group: "g_1"}} {
		w := newWorld(t)
		alice, bob := w.link("alice"), w.linkPlain("bob")
		w.setMembers("g_1", "alice", "bob")
		if alice.showsLock(c) {
			t.Fatalf("%s has a lock already", c)
		}

		bob.offline = false
		bob.restart()
		w.run()
		alice.queue(c, "secret")
		w.run()
		w.expectHidden("secret")
		bob.expect("encrypted secret")
	}
}

// One member without keys keeps a group plain, so the others need not be looked up as often.
func TestAPlainGroupWatchesOneMemberWithoutKeys(t *testing.T) {
	w := newWorld(t)
	alice, bob, carol := w.link("alice"), w.linkPlain("bob"), w.linkPlain("carol")
	w.setMembers("g_1", "alice", "bob", "carol")
	alice.send("g_1", "plain")

	var bodies []string
	w.refuse = func(c Call) bool {
		bodies = append(bodies, c.Body)
		return false
	}
	w.pass(plainRecheck)
	alice.send("g_1", "plain")
	alice.send("g_1", "plain")
	if want := []string{`{"users":["bob"]}`}; !slices.Equal(bodies, want) {
		t.Errorf("two messages made the requests %q, want %q", bodies, want)
	}

	for _, d := range []*device{bob, carol} {
		d.offline = false
		d.restart()
	}
	w.run()
	w.pass(plainRecheck)
	alice.send("g_1", "secret")
	w.expectHidden("secret")
}

func (w *world) newID() string {
	id := uuid.Must(uuid.NewV7())
	copy(id[:6], binary.BigEndian.AppendUint64(nil, uint64(w.now.UnixMilli()))[2:])
	return id.String()
}

// One message waits in the application, as for its upload, and one with the application's own id in the outbox.
func TestAnAgreementToPlaintextCoversOnlyLaterMessages(t *testing.T) {
	w, toBob := newWorld(t), Conversation{User: "bob"}
	alice, bob := w.link("alice"), w.link("bob")
	held := Outgoing{ID: w.newID(), To: toBob, Kind: 1, Payload: []byte("secret")}
	w.pass(time.Second)
	alice.queue(toBob, "secret")
	alice.SetForbidden(true)
	alice.AllowPlaintext(toBob, alice.outbox[0].ID)
	alice.flush()
	alice.restart()

	alice.outbox = append(alice.outbox, held, Outgoing{ID: w.newID(), To: toBob, Kind: 1, Payload: []byte("later")})
	alice.send("bob", "with any id")
	w.expectHidden("secret")
	alice.expectRefused(ReasonForbidden, ReasonForbidden)

	held.Payload = []byte("tried again")
	alice.outbox = append(alice.outbox, held)
	w.run()
	bob.expect("plain later", "plain with any id", "plain tried again")
}

// The fixture has Alice's records of Bob, who had keys, and her agreements for Carol and, in the first format, Dave.
func TestReleasedLockRecordsOpen(t *testing.T) {
	var records map[string]json.RawMessage
	data, err := os.ReadFile("testdata/locks.json")
	if err := errors.Join(err, json.Unmarshal(data, &records)); err != nil {
		t.Fatal(err)
	}
	w := newWorld(t)
	alice, carol, dave := w.link("alice"), w.link("carol"), w.link("dave")
	for key, value := range records {
		alice.records[key] = value
	}
	alice.restart()

	alice.outbox = []Outgoing{{ID: "6f1c2d3e-4a5b-4c6d-8e7f-000000000001", To: Conversation{User: "carol"}, Kind: 1, Payload: []byte("secret")}}
	alice.send("bob", "secret")
	alice.send("carol", "agreed")
	alice.send("dave", "agreed")
	w.expectHidden("secret")
	carol.expect("plain agreed")
	dave.expect("plain agreed")
}
