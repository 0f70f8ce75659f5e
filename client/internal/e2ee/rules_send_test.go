package e2ee

import (
	"testing"
	"time"
)

func lookupFails(f failure) change {
	return func(s *scene) { s.directory.lookup("alice").failure = &f }
}

func TestRuleEncrypts(t *testing.T) {
	check(t, func(s *scene) bool { return s.directory.encrypts("alice") }, rows[bool]{
		{"a user without keys", unchanged, false},
		{"a pinned user", func(s *scene) { s.alice.Key = aliceKey }, true},
		{"one who is logged out", func(s *scene) { s.alice.HadKeys = true }, true},
		{"one without a certificate", func(s *scene) { s.alice.Devices = []deviceRecord{{Identity: []byte("x")}} }, true},
	}, aliceIsStranger)
}

func TestRuleMemberEncrypts(t *testing.T) {
	check(t, func(s *scene) bool { return s.directory.memberEncrypts(s.d.header.From.User) }, rows[bool]{
		{"a member with keys", unchanged, true},
		{"one without", aliceIsStranger, false},
		{"this user", fromSibling, true},
		{"this user, on a server that refuses keys", all(fromSibling, noDirectory), false},
	}, func(s *scene) { s.own.Key = nil })
}

func TestRuleWithheld(t *testing.T) {
	limited := lookupFails(failure{Code: "rate_limited"})
	check(t, func(s *scene) bool { return s.directory.withheld("alice") }, rows[bool]{
		{"an answer", unchanged, false},
		{"a hidden user", lookupFails(failure{Reason: reasonHidden}), true},
		{"the limit, for a stranger", all(limited, aliceIsStranger), true},
		{"the limit, for a user with keys", limited, false},
		{"another failure", all(lookupFails(failure{}), aliceIsStranger), false},
	})
}

func TestRuleStatusIsPlain(t *testing.T) {
	among := func(users ...string) func(*scene) bool {
		return func(s *scene) bool { return s.directory.statusIsPlain(users) }
	}
	check(t, among("alice", "bob"), rows[bool]{
		{"an audience with keys", unchanged, false},
		{"one without", aliceIsStranger, true},
		{"one that the server hides", all(aliceIsStranger, lookupFails(failure{Reason: reasonHidden})), false},
	})
	check(t, among("bob"), rows[bool]{
		{"no audience", unchanged, false},
		{"no audience and no account key", unapproved, true},
	})
}

func TestRuleIsChannel(t *testing.T) {
	gs := &newScene().groups
	gs.markEncrypted("g")
	results[bool]{
		{"a channel", gs.isChannel("c", listedGroup{Type: "CHANNEL"}), true},
		{"a group", gs.isChannel("c", listedGroup{Type: "GROUP"}), false},
		{"an encrypted group that is called one", gs.isChannel("g", listedGroup{Type: "CHANNEL"}), false},
	}.check(t)
}

func TestRuleUnlisted(t *testing.T) {
	after := func(code string) func(*scene) string {
		return func(s *scene) string {
			if r := s.groups.unlisted(failure{Code: code}, s.group.Encrypted).Refusal; r != nil {
				return "refused " + r.Code
			}
			return "plain"
		}
	}
	check(t, after("not_found"), rows[string]{
		{"an encrypted group", noDirectory, "refused "},
		{"a group that may be encrypted", plainGroup, "refused permission_denied"},
		{"a server that refuses keys", all(plainGroup, noDirectory), "plain"},
	})
	check(t, after("invalid_argument"), rows[string]{{"a bad id", plainGroup, "refused invalid_argument"}})
}

func TestRuleWouldEncrypt(t *testing.T) {
	results[bool]{
		{"encrypted", Sealed{Encrypted: true}.wouldEncrypt(), true},
		{"plain", Sealed{}.wouldEncrypt(), false},
		{"not approved", refused(ReasonNotApproved, "").wouldEncrypt(), true},
		{"a changed key", refused(ReasonKeyChanged, "").wouldEncrypt(), true},
		{"a failed lookup", refused(ReasonFailed, "").wouldEncrypt(), false},
	}.check(t)
}

func TestRuleRecipients(t *testing.T) {
	check(t, func(s *scene) []uint32 { return numbers(s.alice.recipients()) }, rows[[]uint32]{
		{"the approved devices", unchanged, []uint32{1}},
		{"none after a verified number has changed", func(s *scene) { s.alice.Changed = true }, []uint32{}},
	}, func(s *scene) { s.alice.Devices = append(s.alice.Devices, deviceRecord{ID: 2}) })
}

func TestRuleAddresses(t *testing.T) {
	toAll, toOne := target{To: withAlice}, target{To: withAlice, only: []uint32{1}}
	theirs := target{To: withAlice, theirs: true}
	results[bool]{
		{"a sibling", toAll.addresses("bob", 1), true},
		{"a sibling, for the recipient only", theirs.addresses("bob", 1), false},
		{"the recipient", theirs.addresses("alice", 2), true},
		{"the chosen device", toOne.addresses("alice", 1), true},
		{"another device", toOne.addresses("alice", 2), false},
		{"a sibling with the chosen number", toOne.addresses("bob", 1), false},
	}.check(t)
}

func TestRuleHasOnlyIDs(t *testing.T) {
	results[bool]{
		{"a message", sentRecord{}.hasOnlyIDs(), false},
		{"a deletion for a former member", sentRecord{OnlyIDs: true}.hasOnlyIDs(), true},
		{"a request", sentRecord{Repair: true}.hasOnlyIDs(), true},
		{"a repeated message", sentRecord{Repair: true, Resends: "abcd"}.hasOnlyIDs(), false},
		{"an announcement", sentRecord{Repair: true, To: inGroup}.hasOnlyIDs(), false},
	}.check(t)
}

func TestRuleKeyChangedInOutbox(t *testing.T) {
	dr := &newScene().directory
	dr.savePeer("alice", peerRecord{Key: aliceKey, Since: 5})
	results[bool]{
		{"a key from before", dr.keyChangedInOutbox(sentRecord{To: withAlice, Internal: true, SealedAt: 4}), true},
		{"a later key", dr.keyChangedInOutbox(sentRecord{To: withAlice, Internal: true, SealedAt: 5}), false},
		{"a request", dr.keyChangedInOutbox(sentRecord{To: withAlice, Internal: true, Repair: true}), false},
		{"an application's message", dr.keyChangedInOutbox(sentRecord{To: withAlice}), false},
	}.check(t)
}

func TestRuleMaySend(t *testing.T) {
	identity := []byte("a")
	s := sessionRecord{Identity: identity, Run: 1}
	results[bool]{
		{"a message of this run", s.maySend(identity, 1, false), true},
		{"one of another run", s.maySend(identity, 2, false), false},
		{"a signal", s.maySend(identity, 1, true), false},
		{"to a device with new keys", s.maySend([]byte("b"), 1, false), false},
	}.check(t)
}

func TestRuleForwardsKeys(t *testing.T) {
	to := func(approved bool) func(*scene) bool {
		return func(s *scene) bool { return s.repairer.forwardsKeys(approved) }
	}
	check(t, to(true), rows[bool]{
		{"to an approved sibling", unchanged, true},
		{"from an unapproved device", unapproved, false},
	})
	check(t, to(false), rows[bool]{{"to an unapproved sibling", unchanged, false}})
}

func TestRuleHeldOutside(t *testing.T) {
	k := outboundKey{shares: map[Address]share{alice1: {identity: []byte("a")}}}
	results[bool]{
		{"its holder has stayed", k.heldOutside(map[Address][]byte{alice1: []byte("a"), bob2: []byte("b")}), false},
		{"its holder has left", k.heldOutside(nil), true},
		{"its holder has new keys", k.heldOutside(map[Address][]byte{alice1: []byte("b")}), true},
	}.check(t)
}

func TestRuleDevicesChanged(t *testing.T) {
	plain, flagged := &groupState{epoch: 5}, &groupState{epoch: 5, flagged: true}
	encryptedAt := func(epoch uint64) listedGroup { return listedGroup{Encrypted: true, Epoch: epoch} }
	results[bool]{
		{"the same epoch", plain.devicesChanged(encryptedAt(5), listedMember{Epoch: 1}), false},
		{"this member's change", flagged.devicesChanged(encryptedAt(6), listedMember{Epoch: 6}), true},
		{"another member's", flagged.devicesChanged(encryptedAt(6), listedMember{Epoch: 5}), false},
		{"another member's, in a plain group", plain.devicesChanged(listedGroup{Epoch: 6}, listedMember{}), false},
		{"a restore", flagged.devicesChanged(encryptedAt(4), listedMember{Epoch: 1}), true},
		{"the start of encryption", plain.devicesChanged(encryptedAt(6), listedMember{Epoch: 1}), true},
	}.check(t)
}

func TestRuleTakesRequest(t *testing.T) {
	askedOften := sentRecord{Requests: map[string]int{"alice/1": maxRequests}}
	results[bool]{
		{"a direct message", sentRecord{To: withAlice}.takesRequest(alice1, false), true},
		{"a direct message, after a block", sentRecord{To: withAlice}.takesRequest(alice1, true), false},
		{"a group's message, after a block", sentRecord{To: inGroup}.takesRequest(alice1, true), true},
		{"too often", askedOften.takesRequest(alice1, false), false},
	}.check(t)
}

func TestRuleEntitled(t *testing.T) {
	const sealedAt = 10
	asksFor := func(r sentRecord) func(*scene) bool {
		r.SealedAt = sealedAt
		if r.Expires.IsZero() {
			r.Expires = time.UnixMilli(sceneMs)
		}
		return func(s *scene) bool { return s.resender.entitled(alice1, r) }
	}
	reset := func(s *scene) { s.alice.Since = sealedAt }
	check(t, asksFor(sentRecord{To: inGroup}), rows[bool]{
		{"a member", unchanged, true},
		{"a later member", func(s *scene) { s.members["alice"] = sealedAt }, false},
		{"a former member", func(s *scene) { delete(s.members, "alice") }, false},
		{"a later account key", reset, false},
		{"a changed safety number", func(s *scene) { s.alice.Changed = true }, false},
	})
	granted := sentRecord{To: withAlice, Granted: map[string]uint64{"alice": sealedAt + 1}}
	check(t, asksFor(granted), rows[bool]{{"a later account key, after SendAgain", reset, true}})
	for name, r := range map[string]sentRecord{
		"a repair":                  {To: withAlice, Repair: true},
		"an expired message":        {To: withAlice, Expires: time.UnixMilli(sceneMs - 1)},
		"a message to someone else": {To: Conversation{User: "carol"}},
		"a key for another device":  {To: withAlice, Devices: []uint32{2}},
	} {
		check(t, asksFor(r), rows[bool]{{name, unchanged, false}})
	}
}

func TestRuleMayBeRead(t *testing.T) {
	current := deviceRecord{ID: 1, Confirms: true}
	keyless, reporting := deviceRecord{ID: 2}, deviceRecord{ID: 2, Confirms: true}
	mayRead := func(overdue bool, devices ...deviceRecord) bool { return mayBeRead(devices, []uint32{1}, overdue) }
	results[bool]{
		{"no holder is left", mayRead(false, keyless), false},
		{"a holder may yet confirm", mayRead(false, current, keyless), true},
		{"it has not", mayRead(true, current, keyless), false},
		{"the other device would have reported", mayRead(true, current, reporting), true},
	}.check(t)
}

func TestRuleGoesWith(t *testing.T) {
	goes := func(to Conversation, kind int32, target string) bool {
		return sentRecord{To: to, Kind: kind, ReplyTo: target}.goesWith("abcd", inGroup)
	}
	results[bool]{
		{"its edit", goes(inGroup, KindControl, "AB-CD"), true},
		{"a timer", goes(inGroup, KindControl, ""), true},
		{"another message's edit", goes(inGroup, KindControl, "ef"), false},
		{"another conversation's timer", goes(withAlice, KindControl, ""), false},
		{"a reply", goes(inGroup, 1, "abcd"), false},
	}.check(t)
}
