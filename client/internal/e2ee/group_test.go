package e2ee

import (
	"bytes"
	"testing"
)

func TestAGroupIsEncryptedOnceAllHaveKeysAndStaysSo(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	w.linkPlain("bot")
	w.setMembers("g_1", "alice")
	for alice.Lookup(Conversation{Group: "g_1"}).Wait {
		w.run()
	}
	w.setMembers("g_1", "alice", "bob", "bot")
	alice.send("g_1", "with a bot")
	w.setMembers("g_1", "alice", "bob")
	alice.send("g_1", "secret one")
	w.setMembers("g_1", "alice", "bob", "bot")
	bob.send("g_1", "secret two")
	bob.expect("plain with a bot", "encrypted secret one", "cannotRead [bot]")
	alice.expect("encrypted secret two")
	carol := w.link("carol")
	w.setMembers("g_1", "alice", "bob", "bot", "carol")
	carol.send("g_1", "secret three")
	bob.expect("encrypted secret three")
	w.expectHidden("secret")

	w.setMembers("g_channel", "alice", "bob")
	alice.restart() // she has looked it up at her joining
	if sealed := alice.Lookup(Conversation{Group: "g_channel"}); !sealed.Wait {
		t.Fatalf("the type of the group is not looked up: %+v", sealed)
	}
	alice.send("g_channel", "news")
	bob.expect("plain news")
}

func TestTheSenderKeyIsReplacedWhenAMemberOrDeviceLeaves(t *testing.T) {
	w := newWorld(t)
	alice, bob, carol := w.link("alice"), w.link("bob"), w.link("carol")
	w.setMembers("g_1", "alice", "bob", "carol")
	key := func() []byte {
		t.Helper()
		alice.send("g_1", "hello")
		bob.expect("encrypted hello")
		return alice.groups.states["g_1"].key.megolm.SigningKey.PublicKey
	}
	laptop := w.approved(carol)
	first := key()
	if !bytes.Equal(first, key()) {
		t.Error("the key was replaced without a change")
	}
	laptop.expect("encrypted hello", "encrypted hello")

	w.unlink(laptop.env.self)
	w.run()
	second := key()
	w.setMembers("g_1", "alice", "bob")
	third := key()
	w.pass(senderKeyLifetime)
	if bytes.Equal(first, second) || bytes.Equal(second, third) || bytes.Equal(third, key()) {
		t.Errorf("a key was kept: %x %x %x", first, second, third)
	}
}

func TestAGroupMessageWaitsForItsSenderKey(t *testing.T) {
	w := newWorld(t)
	alice, bob, carol := w.link("alice"), w.link("bob"), w.link("carol")
	w.setMembers("g_1", "alice", "bob", "carol")
	var keys []Incoming
	w.deliver = func(to *device, in Incoming) []Incoming {
		if to == bob && in.From == alice.env.self && in.Kind == KindControl {
			keys = append(keys, in)
			return nil
		}
		return []Incoming{in}
	}
	alice.send("g_1", "one")
	carol.send("g_1", "two")
	carol.send("bob", "elsewhere")
	bob.expect("encrypted elsewhere")
	bob.restart()
	bob.mailbox = keys
	w.run()
	bob.expect("encrypted one", "encrypted two")
}

func TestALostSenderKeyIsSentAgainAndReplaysAreNotShown(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	w.setMembers("g_1", "alice", "bob")
	w.deliver = func(_ *device, in Incoming) []Incoming {
		if in.Conversation.Group != "" {
			return []Incoming{in, in}
		}
		return []Incoming{in}
	}
	alice.send("g_1", "one")
	w.pass(holdTime)
	bob.expect("encrypted one")

	w.deliver = nil
	bob.lose(prefixSenderKeys)
	alice.send("g_1", "two")
	w.pass(senderKeyGrace)
	bob.expect("encrypted two")
	alice.send("g_1", "three")
	bob.expect("encrypted three")
}

func TestANewMemberCannotAskForEarlierMessages(t *testing.T) {
	w := newWorld(t)
	alice, bob, carol := w.link("alice"), w.link("bob"), w.link("carol")
	w.setMembers("g_1", "alice", "bob")
	alice.send("carol", "hello")
	bob.offline = true
	alice.send("g_1", "before carol")
	earlier := bob.mailbox[0]
	for _, in := range bob.mailbox {
		if in.Kind == KindEncrypted {
			earlier = in
		}
	}
	w.setMembers("g_1", "alice", "bob", "carol")
	alice.send("g_1", "with carol")
	carol.mailbox = append(carol.mailbox, earlier)
	w.run()
	w.pass(holdTime)
	carol.expect("encrypted hello", "encrypted with carol", "unreadable")
}

// The sender never sees the laptop, but Carol's phone may have forwarded the key to it.
func TestTheSenderKeyIsReplacedAfterADeviceCameAndWent(t *testing.T) {
	w := newWorld(t)
	alice, carol := w.link("alice"), w.link("carol")
	w.setMembers("g_1", "alice", "carol")
	key := func() []byte {
		t.Helper()
		alice.send("g_1", "hello")
		carol.expect("encrypted hello")
		return alice.groups.states["g_1"].key.megolm.SigningKey.PublicKey
	}
	first := key()
	w.unlink(w.approved(carol).env.self)
	w.run()
	if bytes.Equal(first, key()) {
		t.Error("the key was kept")
	}
}
