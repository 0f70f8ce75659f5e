package e2ee

import (
	"strings"
	"testing"
	"time"
)

func aliceHasReset(s *scene) { s.alice.Earlier = &written{Before: sceneMs} }

func TestRuleJudgeChange(t *testing.T) {
	type verdict struct {
		protection Protection
		removedBy  string
	}
	from := func(sender Protection) func(*scene) verdict {
		return func(s *scene) (v verdict) {
			v.protection, v.removedBy = s.inbox.judgeChange(s.entry, s.d, sender)
			return v
		}
	}
	backdated := func(s *scene) { s.entry.Backdated = true }
	check(t, from(Encrypted), rows[verdict]{
		{"an admin's deletion", unchanged, verdict{Encrypted, "alice"}},
		{"an admin's edit", saying(`{"edit":{}}`), verdict{Encrypted, ""}},
		{"a member's deletion", aliceIsMember, verdict{Encrypted, ""}},
		{"a member's deletion after a reset", all(aliceIsMember, aliceHasReset), verdict{Unverified, ""}},
		{"a backdated timer", all(backdated, saying(`{"timer":{}}`)), verdict{Unverified, ""}},
	})
	check(t, from(Unverified), rows[verdict]{{"an admin's unapproved device", unchanged, verdict{Unverified, ""}}})
}

func TestRuleDeletesInGroup(t *testing.T) {
	check(t, func(s *scene) bool { return s.d.deletesInGroup() }, rows[bool]{
		{"a deletion", unchanged, true},
		{"a direct one", isDirect, false},
		{"a machine's control", func(s *scene) { s.d.header.Control = true }, false},
		{"a text that looks like one", isText, false},
		{"an edit", saying(`{"edit":{}}`), false},
	})
}

func TestRuleDeletionCounts(t *testing.T) {
	check(t, func(s *scene) bool { return s.admins.deletionCounts(s.entry, s.target) }, rows[bool]{
		{"an admin", unchanged, true},
		{"an admin who was unannounced at the entry's place", func(s *scene) { s.entry.Unannounced = true }, false},
		{"a member", aliceIsMember, false},
		{"an admin at the entry's place", all(aliceIsMember, func(s *scene) { s.entry.Reach = &targetMs }), true},
	})
}

func TestRuleMayDelete(t *testing.T) {
	check(t, func(s *scene) bool { return s.admins.mayDelete("g", "alice", s.target) }, rows[bool]{
		{"a pinned and listed admin", unchanged, true},
		{"only listed", aliceIsMember, false},
		{"only pinned", aliceUnlisted, false},
		{"pinned, and this user gets no list", bobHasLeft, true},
	})
}

func TestRuleAdminReaches(t *testing.T) {
	since := func(ms int64) change { return func(s *scene) { s.roles["alice"] = ms } }
	check(t, func(s *scene) bool { return s.admins.reaches("g", "alice", s.target) }, rows[bool]{
		{"a message from the start of the reach", since(targetMs), true},
		{"an older message", since(targetMs + 1), false},
		{"an id without a time", all(since(1), func(s *scene) { s.target = "x" }), false},
		{"a member", aliceIsMember, false},
		{"an unannounced admin", aliceByServer, false},
	})
}

func TestRuleEntryReaches(t *testing.T) {
	check(t, func(s *scene) bool { return s.entry.reachedBeforeDemotion(s.target) }, rows[bool]{
		{"a named target within the reach", unchanged, true},
		{"no reach", func(s *scene) { s.entry.Reach = nil }, false},
		{"an older target", func(s *scene) { s.entry.Reach = new(targetMs + 1) }, false},
		{"another target than the named one", func(s *scene) { s.target = idAt(time.UnixMilli(sceneMs)) }, false},
	}, func(s *scene) { s.entry.Reach = &targetMs })
}

func TestRuleNamesTarget(t *testing.T) {
	const zero = "00000000-0000-0000-0000-000000000000"
	named := naming(sceneTarget)
	results[bool]{
		{"the target", namesTarget(named, sceneTarget), true},
		{"another", namesTarget(named, zero), false},
		{"no id", namesTarget(naming(zero), "x"), false},
		{"an Olm message", namesTarget(envelope(typeOlm, named[len(magic)+1:]), sceneTarget), false},
		{"a short message", namesTarget(envelope(typeMegolm), sceneTarget), false},
	}.check(t)
}

func TestRuleFormerDeletion(t *testing.T) {
	deleting := func(group, id string) change {
		return saying(string(toJSON(control{Deleted: &groupMessage{group, id}})))
	}
	mistyped := `{"deleted":{"group":"g","id":"` + sceneTarget + `"},"added":1}`
	check(t, func(s *scene) bool { return s.d.formerDeletion() != nil }, rows[bool]{
		{"a direct control", unchanged, true},
		{"an application's message", func(s *scene) { s.d.header.Control = false }, false},
		{"a control in a group", func(s *scene) { s.d.header.To = inGroup }, false},
		{"a malformed control", saying(mistyped), false},
		{"another control", saying(`{}`), false},
		{"no group", deleting("", sceneTarget), false},
		{"a long group id", deleting(strings.Repeat("g", maxGroupID+1), sceneTarget), false},
		{"no message id", deleting("g", "x"), false},
	}, isDirect, deleting("g", sceneTarget), func(s *scene) { s.d.header.Control = true })
}

func TestRuleTakesDirectDeletion(t *testing.T) {
	outsider := func(s *scene) { delete(s.members, "alice") }
	check(t, func(s *scene) bool { return s.groups.takesDirectDeletion("g", "alice") }, rows[bool]{
		{"a member to a member", unchanged, true},
		{"an outsider to a member", outsider, false},
		{"anyone to a former member", all(outsider, bobHasLeft), true},
		{"anyone, for a group that is not known yet", all(outsider, plainGroup), true},
	})
}

func TestRuleMayDeleteDirectly(t *testing.T) {
	check(t, func(s *scene) bool { return s.admins.mayDeleteDirectly("g", "alice", s.target) }, rows[bool]{
		{"a listed admin", unchanged, true},
		{"an unlisted admin", aliceUnlisted, false},
		{"an admin when this user left", bobHasLeft, true},
		{"a member when this user left", all(bobHasLeft, aliceIsMember), false},
		{"a sibling's admin of a group that is not known yet", all(plainGroup, aliceUnlisted), true},
	})
}

func TestRuleChangesEarlierKey(t *testing.T) {
	ownReset := all(fromSibling, func(s *scene) { s.own.Earlier = &written{Before: sceneMs} })
	check(t, func(s *scene) bool { return s.directory.changesEarlierKey(s.d) }, rows[bool]{
		{"a deletion", unchanged, true},
		{"an edit", saying(`{"edit":{}}`), true},
		{"what another parser may take for one", saying(`{"edit":{},}`), true},
		{"a reaction", saying(`{"reaction":{}}`), false},
		{"a text", isText, false},
		{"no target", func(s *scene) { s.d.header.ReplyTo = "" }, false},
		{"no reset", func(s *scene) { s.alice.Earlier = nil }, false},
		{"this user's reset", ownReset, false},
		{"this user's reset, seen without the key", all(ownReset, unapproved), true},
	}, aliceHasReset)
}

func TestRuleProtects(t *testing.T) {
	protects := func(earlier *written, verified bool) bool {
		return peerRecord{Earlier: earlier, Verified: verified}.protects(sceneTarget)
	}
	results[bool]{
		{"an old message", protects(&written{Before: targetMs + 1}, false), true},
		{"one of the latest", protects(&written{Latest: []int64{targetMs}}, false), true},
		{"a new message", protects(&written{Before: targetMs}, false), false},
		{"a verified key", protects(&written{Before: targetMs + 1}, true), false},
		{"a first key", protects(nil, false), false},
	}.check(t)
}

func TestRuleAuthors(t *testing.T) {
	former, current := []byte("former"), []byte("current")
	check(t, func(s *scene) [][]byte { return s.alice.authors() }, rows[[][]byte]{
		{"a first key", unchanged, [][]byte{current}},
		{"after a reset", aliceHasReset, [][]byte{former}},
		{"after a verified reset", all(aliceHasReset, func(s *scene) { s.alice.Verified = true }), [][]byte{current}},
	}, func(s *scene) { s.alice.Authors, s.alice.Devices[0].Identity = [][]byte{former}, current })

	p := peerRecord{Authors: [][]byte{former, nil}}
	results[bool]{
		{"a device from before the reset", p.isAuthor(former), true},
		{"a new device", p.isAuthor(current), false},
		{"a device that has shown no certificate", p.isAuthor(nil), false},
	}.check(t)
}

func TestRuleIsBackdatedTimer(t *testing.T) {
	check(t, func(s *scene) bool { return s.entry.isBackdatedTimer(s.d) }, rows[bool]{
		{"a backdated timer", unchanged, true},
		{"a timely one", func(s *scene) { s.entry.Backdated = false }, false},
		{"a text", isText, false},
		{"a deletion", saying(deletion), false},
	}, saying(`{"timer":{}}`), func(s *scene) { s.entry.Backdated = true })
}
