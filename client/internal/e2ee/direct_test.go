package e2ee

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestEveryApprovedDeviceReadsAndTheServerDoesNot(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	alice.send("bob", "secret one")
	bob.expect("encrypted secret one")

	tablet, laptop := w.approved(alice), w.approved(bob) // alice learns of the laptop by a mismatch
	alice.send("bob", "secret two")
	for _, d := range []*device{bob, laptop, tablet} {
		d.expect("encrypted secret two")
	}
	laptop.send("alice", "secret three")
	for _, d := range []*device{alice, tablet, bob} {
		d.expect("encrypted secret three")
	}
	tablet.send("alice", "secret note")
	alice.expect("encrypted secret note")
	w.expectHidden("secret")
}

func TestAnEncryptedConversationNeverFallsBack(t *testing.T) {
	w := newWorld(t)
	alice, old := w.link("alice"), w.linkPlain("bob")
	alice.send("bob", "to a bot")
	bob := w.link("bob")
	w.pass(keylessRecheck)
	alice.send("bob", "secret")
	bob.expect("unapprovedDevice bob/1", "encrypted secret")
	w.unlink(bob.env.self)
	alice.send("bob", "secret again")
	w.pass(setupTime)
	alice.expectRefused(ReasonNoReader)

	var got []string
	for _, in := range old.mailbox {
		if in.Kind != KindControl {
			got = append(got, string(in.Payload))
		}
	}
	if want := []string{"to a bot", Placeholder}; !slices.Equal(got, want) {
		t.Errorf("the device without keys got %q", got)
	}
	alice.mailbox = append(alice.mailbox, Incoming{From: old.listed.Address, Conversation: Conversation{User: "bob"}, Kind: 1, Payload: []byte("hi")})
	w.run()
	alice.expect("unapprovedDevice bob/1", "downgraded hi")
}

func TestAMessageOfADeviceThatWasUnlinkedSinceIsRead(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	bob.offline = true
	alice.send("bob", "goodbye")
	w.unlink(alice.env.self)
	bob.offline = false
	w.run()
	bob.expect("encrypted goodbye")
}

func TestForgedAndReplayedMessagesBreakNoSession(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	for round, change := range []func(*Incoming){
		func(*Incoming) {}, // a replay
		func(in *Incoming) { in.Payload[len(in.Payload)-20] ^= 1 },
		func(in *Incoming) { in.Payload = in.Payload[:40] },
		func(in *Incoming) { in.Payload = in.Payload[:3] },
	} {
		for _, forgeryFirst := range []bool{false, true} {
			w.deliver = func(_ *device, in Incoming) []Incoming {
				w.deliver = nil
				forged := in
				forged.Payload = slices.Clone(in.Payload)
				change(&forged)
				if forgeryFirst {
					return []Incoming{forged, in}
				}
				return []Incoming{in, forged}
			}
			text := fmt.Sprint("message ", round)
			alice.send("bob", text)
			w.pass(time.Minute)
			bob.expect("encrypted " + text)
			bob.send("alice", "answer")
			alice.expect("encrypted answer")
		}
	}
}

func TestTheServerCannotPresentAMessageAsAnother(t *testing.T) {
	for name, change := range map[string]func(*Incoming){
		"id":           func(in *Incoming) { in.ID = "0" + in.ID },
		"sender":       func(in *Incoming) { in.From.User, in.Conversation.User = "carol", "carol" },
		"conversation": func(in *Incoming) { in.Conversation.User = "carol" },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			alice, bob := w.link("alice"), w.link("bob")
			w.link("carol")
			w.deliver = func(_ *device, in Incoming) []Incoming {
				w.deliver = nil
				change(&in)
				return []Incoming{in}
			}
			alice.send("bob", "secret")
			w.pass(holdTime)
			bob.expect("unreadable")
		})
	}
}

func TestLostSessionsAreRepairedAndMessagesKeepTheirOrder(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	alice.send("bob", "one")
	bob.send("alice", "two")
	bob.expect("encrypted one")

	bob.lose(prefixSessions)
	bob.offline = true
	alice.send("bob", "three")
	alice.send("bob", "four")
	bob.offline = false
	w.run()
	bob.expect("encrypted three", "encrypted four")

	// With the sender away, the message is shown as unreadable, and replaced when the sender is back.
	bob.lose(prefixSessions)
	bob.offline = true
	alice.send("bob", "five")
	alice.offline, bob.offline = true, false
	w.run()
	bob.expect()
	w.pass(holdTime)
	bob.expect("unreadable")
	bob.restart()
	alice.offline = false
	w.run()
	bob.expect("late encrypted five")
}

func TestASenderRestoredFromAnOldStoreIsStillRead(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	alice.send("bob", "one")
	backup := maps.Clone(alice.records)
	alice.send("bob", "two")
	w.pass(time.Minute)
	alice.records = backup
	alice.restart()
	alice.send("bob", "three")
	bob.expect("encrypted one", "encrypted two", "encrypted three")
}

func TestPrekeysAreReplenishedAndRotated(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	for range prekeyTarget {
		bob.claim()
	}
	bob.offline = true
	alice.send("bob", "by the fallback key")
	old := bob.claim().Prekeys[0]
	w.pass(fallbackLifetime + time.Hour)
	bob.offline = false
	bob.Refresh()
	w.run()
	bob.expect("encrypted by the fallback key")
	keys := bob.listed.Prekeys
	if newest := keys[len(keys)-1]; len(keys) != prekeyTarget+2 || !newest.LastResort || newest.ID == old.ID {
		t.Errorf("the directory has %d keys, and the newest is %+v", len(keys), newest)
	}
}

// Devices crash between any two steps, and lose the effects that they had not stored.
func TestCrashesLoseAndRepeatNothing(t *testing.T) {
	for seed := range uint64(4) {
		rng, w := rand.New(rand.NewPCG(seed, 0)), newWorld(t)
		alice, bob := w.link("alice"), w.link("bob")
		tablet := w.approved(alice)
		w.setMembers("g_1", "alice", "bob")
		want := map[Conversation][]string{}
		for i := range 300 {
			switch d := w.devices[rng.IntN(3)]; rng.IntN(8) {
			case 0:
				to := []Conversation{{User: "alice"}, {Group: "g_1"}}[rng.IntN(2)]
				bob.queue(to, fmt.Sprint(i))
				want[to] = append(want[to], fmt.Sprint("encrypted ", i))
			case 1:
				if len(d.mailbox) > 0 {
					d.Receive(d.mailbox[0])
				} else if len(d.outbox) > 0 {
					d.Encrypt(d.outbox[0])
				}
				d.restart()
			default:
				d.step()
			}
		}
		w.run()
		for _, d := range []*device{alice, tablet} {
			items := d.items
			for to, texts := range want {
				d.items = slices.DeleteFunc(slices.Clone(items), func(i Item) bool { return i.Entry.Conversation.Group != to.Group })
				d.expect(texts...)
			}
		}
	}
}

func TestSignalsAndStatusPostsAreEncrypted(t *testing.T) {
	w := newWorld(t)
	alice, bob, carol := w.link("alice"), w.link("bob"), w.link("carol")
	laptop := w.approved(bob)
	until := func(f func() bool) {
		for f() {
			w.run()
		}
	}
	var sealed Sealed
	var opened Opened
	until(func() bool { sealed = alice.EncryptSignal("bob", []byte("secret offer")); return sealed.Wait })
	w.seen.Write(sealed.Payload)
	for _, c := range []struct {
		d    *device
		want string
	}{{bob, "encrypted secret offer"}, {laptop, "encrypted secret offer"}, {carol, "unreadable "}, {bob, "unreadable "}} {
		until(func() bool { opened = c.d.DecryptSignal(alice.env.self, sealed.Payload); return opened.Wait })
		if got := fmt.Sprintf("%s %s", opened.Protection, opened.Payload); got != c.want {
			t.Errorf("%s opened the signal as %q, want %q", c.d.env.self, got, c.want)
		}
	}
	if p := bob.DecryptSignal(alice.env.self, []byte("offer")).Protection; p != Downgraded {
		t.Errorf("a plain signal is %s", p)
	}

	until(func() bool {
		sealed = alice.EncryptStatus([]string{"bob"}, 8, []byte("secret post"))
		return sealed.Wait
	})
	w.seen.Write(sealed.Payload)
	w.run()
	for d, want := range map[*device]string{alice: "secret post", bob: "secret post", laptop: "secret post", carol: ""} {
		if opened = d.DecryptStatus("alice", sealed.Kind, sealed.Payload); string(opened.Payload) != want {
			t.Errorf("%s opened the post as %+v", d.env.self, opened)
		}
	}

	// A later device gets the key from its approver, or from the vault.
	restored := w.link("bob")
	if err := restored.Restore(laptop.Secrets(nil)); err != nil {
		t.Fatal(err)
	}
	for _, d := range []*device{restored, w.approved(alice)} {
		if opened = d.DecryptStatus("alice", sealed.Kind, sealed.Payload); string(opened.Payload) != "secret post" {
			t.Errorf("the new device %s opened the post as %+v", d.env.self, opened)
		}
	}
	stored := bob.Secrets(nil)
	if again := restored.Secrets(stored); !bytes.Equal(again, stored) {
		t.Error("a second device would write the vault again for the same key")
	}

	w.pass(statusKeyRetention + time.Hour)
	if bytes.Contains(bob.Secrets(stored), []byte("statusKeys")) {
		t.Error("the vault would keep the key of an expired post")
	}
	if opened = bob.DecryptStatus("alice", sealed.Kind, sealed.Payload); opened.Protection != Unreadable {
		t.Errorf("the key of an expired post is still there: %+v", opened)
	}
	w.expectHidden("secret")
}

// The server lets a stranger's CONTROL message pass as a possible key, so it must not carry a text.
func TestATextDisguisedAsControlIsDropped(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	w.deliver = func(_ *device, in Incoming) []Incoming {
		in.Kind = KindControl
		return []Incoming{in}
	}
	alice.send("bob", "disguised")
	w.deliver = nil
	alice.send("bob", "honest")
	bob.expect("encrypted honest")
}

// An approval changes no list of devices, so the server refuses nothing. Alice's device is gone before it could repair the message.
func TestADeviceReadsWhatIsWrittenRightAfterItsApproval(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	laptop := w.link("bob")
	alice.send("bob", "before")
	if _, err := bob.Approve(laptop.Status().Code); err != nil {
		t.Fatal(err)
	}
	alice.offline = true
	w.run()

	laptop.items, laptop.offline = nil, true
	alice.queue(Conversation{User: "bob"}, "after")
	for len(alice.outbox) > 0 { // she does not read her mailbox, in which the laptop asks for the first message
		alice.transmit()
		alice.flush()
	}
	w.unlink(alice.env.self)
	laptop.offline = false
	w.run()
	w.pass(time.Minute)
	if !slices.ContainsFunc(laptop.items, func(item Item) bool { return item.Entry != nil && string(item.Entry.Payload) == "after" }) {
		t.Errorf("the laptop got %s", toJSON(laptop.items))
	}
}
