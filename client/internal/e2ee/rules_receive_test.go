package e2ee

import (
	"bytes"
	"testing"
)

func TestRuleIsEncrypted(t *testing.T) {
	agreed := func(s *scene) {
		s.SetForbidden(true)
		s.AllowPlaintext(inGroup)
	}
	check(t, func(s *scene) bool { return s.inbox.isEncrypted(s.entry.In.Conversation) }, rows[bool]{
		{"an encrypted group", unchanged, true},
		{"a plain group", plainGroup, false},
		{"a pinned contact", isDirect, true},
		{"a contact's id as a group", func(s *scene) { s.entry.In.Conversation.Group = "alice" }, true},
		{"after the agreement to plaintext", agreed, false},
	})
}

func TestRuleIsSealed(t *testing.T) {
	check(t, func(s *scene) bool { return s.inbox.isSealed(s.entry.In) }, rows[bool]{
		{"a CONTROL envelope", unchanged, true},
		{"a CONTROL message in plaintext", carrying([]byte(deletion)), false},
		{"a CONTROL message for other devices", all(isDirect, carrying(nil)), true},
		{"an ENCRYPTED message", isText, true},
		{"a text that looks like an envelope", func(s *scene) { s.entry.In.Kind = 1 }, false},
		{"a group event", func(s *scene) { s.entry.In.GroupEvent = true }, false},
	})
}

func TestRuleForOtherDevices(t *testing.T) {
	check(t, func(s *scene) bool { return s.inbox.forOtherDevices(s.entry.In) }, rows[bool]{
		{"an empty message of a contact", unchanged, true},
		{"one with a payload", carrying([]byte("x")), false},
		{"one in a group", func(s *scene) { s.entry.In.Conversation = inGroup }, false},
		{"one from the server API", func(s *scene) { s.entry.In.From.Device = 0 }, false},
		{"a stranger's", aliceIsStranger, false},
		{"a stranger's ENCRYPTED one", all(aliceIsStranger, isText), true},
		{"a stranger's, on a new device", all(aliceIsStranger, unapproved), true},
	}, isDirect, carrying(nil))
}

func TestRuleJudge(t *testing.T) {
	plainDeletion := carrying([]byte(deletion))
	check(t, func(s *scene) Protection { return s.Judge(s.entry.In) }, rows[Protection]{
		{"an encrypted text", isText, Unreadable},
		{"an encrypted CONTROL message", unchanged, ""},
		{"a deletion in a plain group", all(plainDeletion, plainGroup), Plain},
		{"a deletion in an encrypted group", plainDeletion, ""},
		{"a timer", carrying([]byte(`{"timer":{}}`)), ""},
		{"a reaction", carrying([]byte(`{"reaction":{}}`)), Downgraded},
		{"a text that looks like a deletion", all(plainDeletion, func(s *scene) { s.entry.In.Kind = 1 }), Downgraded},
	})
}

func TestRuleFitsSession(t *testing.T) {
	identity, other := bytes.Repeat([]byte{1}, identitySize), bytes.Repeat([]byte{2}, identitySize)
	d := decrypted{header: header{From: alice1, For: bob2, Identity: identity}}
	first, short := d, d
	first.newSession, short.header.Identity = true, identity[1:]
	results[bool]{
		{"in a session that this device has started", d.fitsSession(alice1, bob2, identity, other[:32]), true},
		{"from another sender", d.fitsSession(Address{"alice", 2}, bob2, identity, nil), false},
		{"for another device", d.fitsSession(alice1, Address{"bob", 1}, identity, nil), false},
		{"with a short identity", short.fitsSession(alice1, bob2, identity[1:], nil), false},
		{"in another identity's session", d.fitsSession(alice1, bob2, other, nil), false},
		{"in a new session", first.fitsSession(alice1, bob2, identity, identity[:32]), true},
		{"in a new session with a copied identity", first.fitsSession(alice1, bob2, identity, other[:32]), false},
	}.check(t)
}

func TestRuleFitsSenderKey(t *testing.T) {
	results[bool]{
		{"from the key's owner", header{From: alice1}.fitsSenderKey(alice1), true},
		{"in another's name", header{From: bob2}.fitsSenderKey(alice1), false},
		{"as a repair", header{From: alice1, Resent: true}.fitsSenderKey(alice1), false},
	}.check(t)
}

func TestRuleFitsEntry(t *testing.T) {
	otherID := func(s *scene) { s.entry.In.ID = "ef" }
	to := func(user string) change { return func(s *scene) { s.d.header.To.User = user } }
	check(t, func(s *scene) bool { return s.inbox.fitsEntry(s.d.header, s.entry.In) }, rows[bool]{
		{"a group's message", unchanged, true},
		{"a direct message", isDirect, true},
		{"a sibling's copy", all(isDirect, fromSibling, to("alice")), true},
		{"a message to someone else", all(isDirect, to("carol")), false},
		{"in another group", func(s *scene) { s.entry.In.Conversation.Group = "h" }, false},
		{"with another id", otherID, false},
		{"a repair", all(otherID, func(s *scene) { s.d.header.Resent = true }), true},
		{"a signal", func(s *scene) { s.d.header.Signal = true }, false},
	})
}

func TestRuleIsAnsweredBy(t *testing.T) {
	check(t, func(s *scene) bool { return s.entry.isAnsweredBy(s.d.header, inGroup) }, rows[bool]{
		{"its message", unchanged, true},
		{"once it is done", isDone, false},
		{"another device's", func(s *scene) { s.d.header.From.Device++ }, false},
		{"another conversation's", isDirect, false},
		{"another id", func(s *scene) { s.d.header.ID = "ef" }, false},
	})
}

func TestRuleIsReplay(t *testing.T) {
	resent := func(s *scene) { s.d.header.Resent = true }
	check(t, func(s *scene) bool { return s.inbox.isReplay(s.entry, s.d) }, rows[bool]{
		{"an old number that the ratchet has checked", unchanged, false},
		{"an old number in a repair", resent, true},
		{"an old number in a new session", func(s *scene) { s.d.newSession = true }, true},
		{"a new number in a repair", all(resent, func(s *scene) { s.d.header.Number++ }), false},
		{"an id that has been read", func(s *scene) { s.inbox.read.add(&s.env.store, s.entry.In) }, true},
	}, func(s *scene) { s.entry.Floor, s.d.header.Number = 5, 5 })
}

func TestRuleIsNewSignal(t *testing.T) {
	signal := header{Signal: true, Number: 5}
	results[bool]{
		{"a late signal in a known session", decrypted{header: signal}.isNewSignal(6), true},
		{"a new one in a new session", decrypted{header: signal, newSession: true}.isNewSignal(4), true},
		{"an old one in a new session", decrypted{header: signal, newSession: true}.isNewSignal(5), false},
		{"a message", decrypted{}.isNewSignal(0), false},
	}.check(t)
}

func TestRulePassesBlock(t *testing.T) {
	results[bool]{
		{"a direct message", header{To: withAlice}.passesBlock(), false},
		{"a control", header{To: withAlice, Control: true}.passesBlock(), true},
		{"the repair of a group's message", header{To: inGroup}.passesBlock(), true},
	}.check(t)
}

func TestRuleIsDisguised(t *testing.T) {
	check(t, func(s *scene) bool { return isDisguised(s.entry.In, s.d.header) }, rows[bool]{
		{"a deletion", unchanged, false},
		{"a deletion whose entry had no payload", carrying(nil), false},
		{"a text", isText, false},
		{"a text in a CONTROL entry", func(s *scene) { s.d.header.Kind = 1 }, true},
		{"one that has passed as a key", func(s *scene) { s.entry.In.Mentions = []string{keyMark} }, true},
		{"one that has passed a block", carrying(envelope(typeBlocked)), true},
		{"one that has passed as a repair", carrying(envelope(typeOlm | noRepair)), true},
	})
}

func TestRuleIsReportable(t *testing.T) {
	ownDevice := func(s *scene) { s.entry.In.From = Address{"bob", 1} }
	check(t, func(s *scene) bool { return s.entry.owesReport(bob2) }, rows[bool]{
		{"a deletion", unchanged, true},
		{"one that was reported", func(s *scene) { s.entry.Reported = true }, false},
		{"a sibling's text", all(isText, ownDevice), true},
		{"a sibling's deletion", ownDevice, false},
		{"a key", func(s *scene) { s.entry.In.ID = newInternalID() }, false},
		{"a deletion's copy that has passed as a key", func(s *scene) { s.entry.In.ID, s.entry.In.Mentions = newCopyID("1"), []string{keyMark} }, true},
		{"a part of a repair", carrying(envelope(typeOlm | noRepair)), false},
	})
}

func TestRuleRightsOf(t *testing.T) {
	when := func(approved bool) func(*scene) controlRights {
		return func(s *scene) controlRights { return s.inbox.rightsOf(s.d, approved) }
	}
	sibling, blocked := all(isDirect, fromSibling), all(isDirect, func(s *scene) { s.d.blocked = true })
	check(t, when(true), rows[controlRights]{
		{"a member", unchanged, controlRights{announce: true}},
		{"a contact", isDirect, controlRights{senderKey: true, report: true, request: true, statusKey: true}},
		{"a blocked user", blocked, controlRights{senderKey: true, report: true, request: true}},
		{"a sibling", sibling, controlRights{senderKey: true, help: true, request: true, statusKey: true, sibling: true}},
	})
	check(t, when(false), rows[controlRights]{
		{"a member's unapproved device", unchanged, controlRights{}},
		{"a contact's unapproved device", isDirect, controlRights{senderKey: true, report: true}},
		{"an unapproved sibling", sibling, controlRights{senderKey: true, help: true}},
	})
}

func TestRuleMayHaveLostCertificate(t *testing.T) {
	const arrived = 10
	reports := func(r report) change {
		return func(s *scene) { s.d.header.Control, s.d.payload = true, toJSON(control{Report: &r}) }
	}
	ids := []string{"an id"}
	check(t, func(s *scene) bool { return s.inbox.mayHaveLostCertificate(s.d, arrived) }, rows[bool]{
		{"a correction", unchanged, true},
		{"a confirmation", reports(report{Confirmed: ids}), true},
		{"a report of an unreadable message", reports(report{Unreadable: ids}), false},
		{"an application's message", func(s *scene) { s.d.header.Control = false }, false},
		{"with a certificate", func(s *scene) { s.d.signer = aliceKey }, false},
		{"after a lookup", func(s *scene) { s.directory.lookup(s.d.header.From.User).asked = arrived }, false},
	}, reports(report{Readable: ids}), func(s *scene) { s.d.signer = nil })
}

func TestRuleMustConfirm(t *testing.T) {
	newSibling := siblingsAre(deviceRecord{ID: 3})
	check(t, func(s *scene) bool { return s.inbox.mustConfirm(s.entry.In, s.d.header) }, rows[bool]{
		{"a text", isText, false},
		{"a repair", func(s *scene) { s.d.header.Resent = true }, true},
		{"one that asks for it", func(s *scene) { s.d.header.Confirm = []string{"bob"} }, true},
		{"a text, beside an unapproved sibling", all(isText, newSibling), true},
		{"a deletion, beside one", newSibling, true},
	})
}

func TestRuleMayRequest(t *testing.T) {
	isKey := func(s *scene) { s.entry.In.ID = newInternalID() }
	check(t, func(s *scene) bool { return s.repairer.mayRequest(s.entry.In) }, rows[bool]{
		{"a contact's key", all(isDirect, isKey), true},
		{"a stranger's key", all(isDirect, isKey, aliceIsStranger), false},
		{"a stranger's deletion", all(isDirect, aliceIsStranger), true},
		{"a stranger's control in a group", all(isKey, aliceIsStranger), true},
	})
}

func TestRuleMayAnswer(t *testing.T) {
	check(t, func(s *scene) bool { return s.repairer.mayAnswer(s.d.header.From) }, rows[bool]{
		{"a contact", unchanged, true},
		{"a stranger", aliceIsStranger, false},
		{"a sibling, which is never a stranger", all(fromSibling, func(s *scene) { s.own.Key = nil }), true},
		{"from an unapproved device", unapproved, false},
	})
}

func TestRuleExceedsRestriction(t *testing.T) {
	check(t, func(s *scene) bool { return s.d.exceedsRestriction(s.entry.In) }, rows[bool]{
		{"a timer", unchanged, true},
		{"an admin's timer", func(s *scene) { s.entry.In.Mentions = nil }, false},
		{"a vote", saying(`{"reaction":{"emoji":"1"}}`), false},
		{"a deletion", saying(`{"delete":{}}`), false},
		{"an edit", saying(`{"edit":{"text":"spam"}}`), true},
		{"a timer beside an empty deletion", saying(`{"delete":null,"timer":{}}`), true},
		{"other bytes", saying(`spam`), true},
	}, saying(`{"timer":{}}`), func(s *scene) { s.entry.In.Mentions = []string{restrictedMark} })
}
