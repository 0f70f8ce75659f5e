package e2ee

import "testing"

func (w *world) endQuarantine() {
	w.quarantined = ""
	w.pass(quarantineRecheck)
}

// Lookups and claims name many users at once, and the server refuses them whole.
func TestAQuarantinedMemberHoldsUpNobodyElse(t *testing.T) {
	for _, refused := range []string{"lookup", "claim"} {
		t.Run(refused, func(t *testing.T) {
			w := newWorld(t)
			alice, bob, carol := w.link("alice"), w.link("bob"), w.link("carol")
			w.setMembers("g_1", "alice", "bob", "carol")
			w.until(func() Sealed { return alice.Lookup(Conversation{Group: "g_1"}) })
			if refused == "lookup" {
				alice.restart()
			}

			w.quarantined, bob.offline = "bob", true
			alice.send("g_1", "secret for all")
			w.pass(keyPatience)
			alice.send("bob", "secret for bob")
			alice.send("carol", "secret for carol")
			carol.expect("encrypted secret for all", "encrypted secret for carol")
			if r := alice.Encrypt(alice.outbox[0]).Refusal; r == nil || r.Reason != ReasonQuarantined {
				t.Errorf("the SDK is not told why a message waits: %v", r)
			}

			w.endQuarantine()
			bob.offline = false
			w.run()
			bob.expect("encrypted secret for all", "encrypted secret for bob")
			alice.expectRefused()
			w.expectHidden("secret")
		})
	}
}

// Without a member's key, a message could only go in plaintext, or be lost for that member.
func TestAGroupWaitsForAQuarantinedStranger(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	w.setMembers("g_1", "alice", "bob")
	w.quarantined = "bob"
	alice.send("g_1", "secret")
	w.pass(quarantineRecheck)
	bob.expect()

	w.endQuarantine()
	bob.expect("encrypted secret")
}

// An SDK holds its whole inbox back while Checking, and a whole page until Knows.
func TestAQuarantinedSenderDoesNotHoldUpTheInbox(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	alice.offline = true
	bob.send("alice", "hello")
	w.quarantined, alice.offline = "bob", false
	w.run()
	alice.expect()
	if alice.Checking() || !alice.Knows(Conversation{User: "bob"}) {
		t.Error("the SDK must wait")
	}

	w.endQuarantine()
	alice.expect("encrypted hello")
}

// Groups are flagged as encrypted one at a time.
func TestAQuarantinedGroupHoldsUpNoOther(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	w.setMembers("g_1", "alice", "bob")
	w.setMembers("g_2", "alice", "bob")
	w.quarantined = "g_1"
	alice.send("g_1", "one")
	alice.send("g_2", "two")
	bob.expect("encrypted two")
	alice.restart()
	w.run()

	w.endQuarantine()
	bob.expect("encrypted one")
}
