package e2ee

import (
	"strconv"
	"testing"
)

// noReach stands for a rule's answer that there is none.
const noReach = -1

func reachOrNone(since int64, ok bool) int64 {
	if !ok {
		return noReach
	}
	return since
}

// filled adds users to a record until it has the most that are stored.
func filled[T any](record map[string]T) map[string]T {
	for i := 0; len(record) < maxMembers; i++ {
		record[strconv.Itoa(i)] = *new(T)
	}
	return record
}

func TestRuleIsUnannounced(t *testing.T) {
	unnamed := func(s *scene) { delete(s.roster.Users, "alice") }
	check(t, func(s *scene) bool { return s.rosters.isUnannounced("g", s.d.header.From.User) }, rows[bool]{
		{"a listed member", unchanged, false},
		{"one whom the server has added", aliceByServer, true},
		{"one who has not been reported", unnamed, true},
		{"the same before the first list", all(unnamed, func(s *scene) { s.roster.Complete = false }), false},
		{"this user", fromSibling, false},
	})
}

func TestRuleMayAnnounce(t *testing.T) {
	r := rosterRecord{Users: readers{"alice": Listed, "carol": "", "dave": Unannounced, "erin": Announced}, Complete: true}
	results[bool]{
		{"a member", r.mayAnnounce("alice", "bob"), true},
		{"an announced member", r.mayAnnounce("erin", "bob"), true},
		{"an unannounced member", r.mayAnnounce("dave", "bob"), false},
		{"a member who has not been reported", r.mayAnnounce("carol", "bob"), false},
		{"this user", r.mayAnnounce("bob", "bob"), true},
		{"anyone before the first list", rosterRecord{}.mayAnnounce("carol", "bob"), true},
	}.check(t)
}

func TestRuleMayBeAnnounced(t *testing.T) {
	r := rosterRecord{Users: readers{"carol": ""}}
	results[bool]{
		{"a user whom the server has named", r.mayBeAnnounced("carol", "alice"), true},
		{"any text", r.mayBeAnnounced("the police", "alice"), false},
		{"oneself", r.mayBeAnnounced("carol", "carol"), false},
	}.check(t)
}

func TestRuleAccepts(t *testing.T) {
	r := readers{"alice": Listed, "carol": Announced, "dave": Unannounced}
	results[bool]{
		{"a contact from the first list", r.accepts("alice", "bob"), true},
		{"one whom an approved device has added", r.accepts("carol", "bob"), true},
		{"one whom the server has added", r.accepts("dave", "bob"), false},
		{"a new one", r.accepts("erin", "bob"), false},
		{"this user", r.accepts("bob", "bob"), true},
	}.check(t)
}

func TestRuleWaitsUnannounced(t *testing.T) {
	// No group has an empty id, but the server can send an event for one.
	emptyID := func(s *scene) { s.env.store.put(prefixRoster, s.roster) }
	check(t, func(s *scene) bool { return s.admins.waitsUnannounced(s.entry) }, rows[bool]{
		{"an unannounced member's entry", unchanged, true},
		{"an announced member's", func(s *scene) { s.roster.Users["alice"] = Announced }, false},
		{"a direct one", all(isDirect, emptyID), false},
		{"one that is done", isDone, false},
		{"a former admin's", func(s *scene) { s.entry.Reach = &targetMs }, false},
	}, aliceByServer)
}

func TestRuleFollowsAnnouncement(t *testing.T) {
	announcement := &entry{Tick: 9, In: Incoming{Conversation: inGroup}}
	rule := func(s *scene) bool { return s.admins.followsAnnouncement(s.entry, announcement, []string{"alice"}) }
	check(t, rule, rows[bool]{
		{"a later entry", unchanged, true},
		{"an earlier one", func(s *scene) { s.entry.Tick = 8 }, false},
		{"another group's", func(s *scene) { s.entry.In.Conversation.Group = "h" }, false},
		{"another user's", func(s *scene) { s.entry.In.From.User = "carol" }, false},
		{"after a refused announcement", aliceByServer, false},
	})
}

func TestRuleReachOf(t *testing.T) {
	check(t, func(s *scene) int64 { return reachOrNone(s.admins.reachOf(s.roles, "g", "alice")) }, rows[int64]{
		{"an admin", unchanged, always},
		{"a member", aliceIsMember, noReach},
		{"an unannounced admin", aliceByServer, noReach},
	})
}

func TestRuleListedReach(t *testing.T) {
	s := newScene()
	results[int64]{
		{"in the first list", s.admins.listedReach(false), always},
		{"in a later one", s.admins.listedReach(true), sceneMs},
	}.check(t)
}

func TestRulePromotedReach(t *testing.T) {
	const aliceSince, promotedAt = 100, 500
	promoting := func(user string) func(*scene) int64 {
		c := control{Promoted: user, PromotedAt: promotedAt}
		return func(s *scene) int64 { return reachOrNone(s.admins.promotedReach("g", "alice", c, s.entry.Arrived)) }
	}
	carolDemoted := func(at int64) change { return func(s *scene) { s.former["carol"] = demotion{At: at} } }
	carolSince := func(ms int64) change { return func(s *scene) { s.roles["carol"] = ms } }
	graceUntil := func(ms int64) change {
		return all(aliceIsMember, func(s *scene) { s.former["alice"] = demotion{Since: 200, Until: ms} })
	}
	check(t, promoting("carol"), rows[int64]{
		{"by an admin", unchanged, aliceSince},
		{"by an admin who is unannounced", aliceByServer, aliceSince},
		{"by a member", aliceIsMember, noReach},
		{"after a demotion", carolDemoted(promotedAt), aliceSince},
		{"before a demotion", carolDemoted(promotedAt + 1), noReach},
		{"of an admin with a shorter reach", carolSince(aliceSince + 1), aliceSince},
		{"of an admin with as long a reach", carolSince(aliceSince), noReach},
		{"in a full record", func(s *scene) { filled(s.roles) }, noReach},
		{"by a former admin, in time", graceUntil(sceneMs), 200},
		{"by a former admin, too late", graceUntil(sceneMs - 1), noReach},
		{"by a former admin, of another", all(graceUntil(sceneMs), carolDemoted(1)), noReach},
	}, func(s *scene) { s.roles["alice"] = aliceSince })
	check(t, promoting(""), rows[int64]{{"of nobody", unchanged, noReach}})
}

func TestRuleTakesSiblingsAdmins(t *testing.T) {
	of := func(group string) func(*scene) bool {
		return func(s *scene) bool { return s.admins.takesSiblingsAdmins(group) }
	}
	check(t, of("g"), rows[bool]{
		{"an approved device with pins", unchanged, false},
		{"a new device with pins", unapproved, true},
	})
	check(t, of("h"), rows[bool]{{"an approved device without pins", unchanged, true}})
}

func TestRuleLosesRole(t *testing.T) {
	leaving := func(user string) func(*scene) bool {
		return func(s *scene) bool { return s.admins.losesRole("g", "alice", []string{user}) }
	}
	check(t, leaving("alice"), rows[bool]{{"the admin leaves", unchanged, true}})
	check(t, leaving("carol"), rows[bool]{{"another member leaves", aliceByServer, false}})
	check(t, leaving("bob"), rows[bool]{
		{"this user leaves an announced admin", unchanged, false},
		{"this user leaves an unannounced admin", aliceByServer, true},
	})
}

func TestRuleRecordsDemotion(t *testing.T) {
	r, full := adminsRecord{"alice": always, "carol": 1}, filled(map[string]demotion{"dave": {}})
	results[bool]{
		{"with room", recordsDemotion(r, nil, "carol"), true},
		{"without room", recordsDemotion(r, full, "carol"), false},
		{"without room, of a member", recordsDemotion(r, full, "erin"), false},
		{"without room, of the full reach", recordsDemotion(r, full, "alice"), true},
		{"without room, once more", recordsDemotion(r, full, "dave"), true},
	}.check(t)
}

func TestRuleMayBeDeletion(t *testing.T) {
	check(t, func(s *scene) bool { return s.entry.mayBeDeletion() }, rows[bool]{
		{"a group's CONTROL message", unchanged, true},
		{"one that is done", isDone, false},
		{"a text", isText, false},
		{"a direct one", isDirect, false},
	})
}

func TestRuleKeepsReach(t *testing.T) {
	check(t, func(s *scene) bool { return s.entry.keepsReach("g", "alice") }, rows[bool]{
		{"the admin's waiting entry", unchanged, true},
		{"a text", isText, false},
		{"one from an earlier role", func(s *scene) { s.entry.Reach = &targetMs }, false},
		{"another group's", func(s *scene) { s.entry.In.Conversation.Group = "h" }, false},
		{"another user's", func(s *scene) { s.entry.In.From.User = "carol" }, false},
	})
}

func TestRuleFormerReach(t *testing.T) {
	const since = 100
	demoted := func(at, until int64) change {
		return func(s *scene) { s.former["alice"] = demotion{At: at, Since: since, Until: until} }
	}
	unnamed := func(s *scene) { delete(s.roster.Users, "alice") }
	unlisted := func(s *scene) { delete(s.members, "alice") }
	check(t, func(s *scene) int64 { return reachOrNone(s.admins.formerReach(s.entry)) }, rows[int64]{
		{"before the event", unchanged, since},
		{"a text", isText, noReach},
		{"after the event", demoted(sceneMs, sceneMs), noReach},
		{"after the time for a backlog", demoted(1, sceneMs-1), noReach},
		{"its sender has left", all(unnamed, unlisted), since},
		{"the server lists its sender again", unnamed, noReach},
		{"an event has named its sender again", all(aliceByServer, unlisted), noReach},
	}, demoted(1, sceneMs))
}

func TestRuleProvesInvitation(t *testing.T) {
	proof := func(seed []byte, group, user string, key []byte) inviteProof {
		return inviteProof{"code", inviteMAC(inviteSecret(seed, group, "code"), user, key)}
	}
	var p inviteProof
	showing := func(given inviteProof) change { return func(*scene) { p = given } }
	check(t, func(s *scene) bool { return s.rosters.provesInvitation("g", "alice", aliceKey, p) }, rows[bool]{
		{"this user's invitation", showing(proof(bobSeed, "g", "alice", aliceKey)), true},
		{"another's invitation", showing(proof(otherSeed, "g", "alice", aliceKey)), false},
		{"one for another group", showing(proof(bobSeed, "h", "alice", aliceKey)), false},
		{"another member's proof", showing(proof(bobSeed, "g", "carol", aliceKey)), false},
		{"the proof of an earlier account key", showing(proof(bobSeed, "g", "alice", otherKey)), false},
		{"on an unapproved device", all(unapproved, showing(proof(nil, "g", "alice", aliceKey))), false},
	})
}
