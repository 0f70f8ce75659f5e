package e2ee

import (
	"crypto/hmac"
	"slices"
	"time"
)

// These rules decide who is a member or an admin of a group.
// An admin's reach is the time of the oldest message that it may delete.
//
//   - A later reader is unannounced until another member, or for a contact this user, names it inside the
//     encryption (isUnannounced, mayAnnounce, mayBeAnnounced, accepts). The server can add anyone.
//   - An unannounced member's announcement counts only once that member is announced (mayAnnounce). The server
//     can add several members.
//   - A member who proves that it has the secret of this user's invitation is announced (provesInvitation).
//     The server knows the code, but not the secret; the proof names the member and its account key, so it
//     cannot be copied.
//   - An unannounced member has no reach, and gains none for entries from before its announcement (reachOf,
//     waitsUnannounced, followsAnnouncement). The server can add anyone.
//   - The first admins reach every message; one whom the server lists later, only newer ones (listedReach,
//     takesSiblingsAdmins). The server must not erase a history.
//   - An announced promotion passes on the promoter's reach, but undoes no later demotion (promotedReach,
//     mayNameSuccessor). The server can deliver the promotion late.
//   - A role ends at once, and that is remembered (losesRole, recordsDemotion). The server must not give the
//     role back.
//   - An entry from before a demotion keeps the reach (mayBeDeletion, keepsReach, formerReach). The entry may
//     be decrypted only after the demotion.

// isUnannounced reports whether only the server says that a user is a member.
func (ro *rosters) isUnannounced(group, user string) bool {
	r := ro.record(group)
	switch {
	case !r.Complete:
		return false // the user may have been there first
	case user == ro.env.self.User:
		return false
	}
	return r.Users[user] == "" || r.Users[user] == Unannounced
}

// mayAnnounce reports whether a user's word counts that it has added members.
func (r rosterRecord) mayAnnounce(by, self string) bool {
	if !r.Complete {
		return true // the roster cannot tell who is a member
	}
	return r.Users.accepts(by, self) // or two members whom the server has added could announce each other
}

// mayBeAnnounced reports whether a member can announce a user.
func (r rosterRecord) mayBeAnnounced(user, by string) bool {
	if user == by {
		return false // or a member whom the server has added could end its own warning
	}
	return r.names(user) // by the server, or a member could show any text as a name
}

// provesInvitation reports whether a member with this account key has the secret of an invitation that
// this user has made for the group.
func (ro *rosters) provesInvitation(group, user string, accountKey []byte, p inviteProof) bool {
	seed := ro.account.Seed
	if seed == nil {
		return false // anyone can derive a secret from no key
	}
	return hmac.Equal(p.MAC, inviteMAC(inviteSecret(seed, group, p.Code), user, accountKey))
}

// accepts reports whether a reader needs no warning.
func (r readers) accepts(user, self string) bool {
	return user == self || r[user] == Listed || r[user] == Announced
}

// waitsUnannounced reports whether a new entry waits in a group in which its sender is unannounced.
func (ad *admins) waitsUnannounced(e *entry) bool {
	group := e.In.Conversation.Group
	switch {
	case group == "" || e.Done:
		return false
	case e.Reach != nil:
		return false // it is from an announced admin, whom the roster may have forgotten
	}
	return ad.rosters.isUnannounced(group, e.In.From.User)
}

// followsAnnouncement reports whether an entry came after the announcement of its sender, who is among users.
func (ad *admins) followsAnnouncement(e, announcement *entry, users []string) bool {
	group, user := announcement.In.Conversation.Group, e.In.From.User
	switch {
	case e.Tick <= announcement.Tick:
		return false
	case e.In.Conversation.Group != group || !slices.Contains(users, user):
		return false
	}
	return !ad.rosters.isUnannounced(group, user) // the roster may have refused the announcement
}

// reachOf returns the reach of a user in a group's record. An unannounced member has none.
func (ad *admins) reachOf(r adminsRecord, group, user string) (since int64, isAdmin bool) {
	since, known := r[user]
	return since, known && !ad.rosters.isUnannounced(group, user)
}

// listedReach returns the reach of an admin whom only the server's list names.
func (ad *admins) listedReach(pinned bool) int64 {
	if pinned {
		return ad.env.now().UnixMilli() // the server must gain no power over what this device has
	}
	return always // the first list is trusted, as a first key is
}

// promotedReach returns the reach that an announced promotion gives, and whether the promotion counts.
func (ad *admins) promotedReach(group, by string, c control, arrived time.Time) (since int64, counts bool) {
	r, _ := ad.record(group)
	former := ad.demotions(group)
	since, mayPromote := r[by]
	if !mayPromote {
		since, mayPromote = former[by].Since, mayNameSuccessor(former, by, c.Promoted, arrived)
	}
	current, isAdmin := r[c.Promoted]

	switch {
	case c.Promoted == "":
		return 0, false // the control only adds members
	case !mayPromote:
		return 0, false
	case c.PromotedAt < former[c.Promoted].At:
		return 0, false // a late copy must not undo a demotion
	case isAdmin && current <= since:
		return 0, false // a promotion never shortens a reach
	case len(r) >= maxMembers:
		return 0, false
	}
	return since, true
}

// mayNameSuccessor reports whether a former admin's promotion of a user counts. An owner who hands the
// group over has lost the role by the time that a backlog brings the announcement.
func mayNameSuccessor(former map[string]demotion, by, user string, arrived time.Time) bool {
	if _, demoted := former[user]; demoted {
		return false // or a former admin could restore itself
	}
	return arrived.UnixMilli() <= former[by].Until
}

// takesSiblingsAdmins reports whether a sibling's list replaces this device's admins of a group.
// It does on a new device, which is about to get older messages.
func (ad *admins) takesSiblingsAdmins(group string) bool {
	_, pinned := ad.record(group)
	return !pinned || ad.account.Seed == nil
}

// losesRole reports whether an admin's role ends when the roster forgets the leaving users.
func (ad *admins) losesRole(group, user string, leaving []string) bool {
	if slices.Contains(leaving, user) {
		return true
	}
	// If this user leaves, the roster forgets everyone, and could no longer tell who was unannounced.
	return slices.Contains(leaving, ad.env.self.User) && ad.rosters.isUnannounced(group, user)
}

// recordsDemotion reports whether the end of a user's role is stored. The server can invent roles
// without end, but none with the full reach, so only those pass the limit.
func recordsDemotion(r adminsRecord, former map[string]demotion, user string) bool {
	if _, recorded := former[user]; recorded {
		return true
	}
	if since, known := r[user]; known && since == always {
		return true
	}
	return len(former) < maxMembers
}

// mayBeDeletion reports whether an entry is a group's CONTROL message that has yet to be judged.
func (e *entry) mayBeDeletion() bool {
	return !e.Done && e.In.Kind == KindControl && e.In.Conversation.Group != ""
}

// keepsReach reports whether a waiting entry keeps the reach of an admin whose role ends now.
func (e *entry) keepsReach(group, admin string) bool {
	switch {
	case !e.mayBeDeletion():
		return false
	case e.Reach != nil:
		return false // it has the reach of an earlier role
	}
	return e.In.Conversation.Group == group && e.In.From.User == admin
}

// formerReach returns the reach of a new entry that comes between the list that ended its sender's role
// and the event of that demotion.
func (ad *admins) formerReach(e *entry) (since int64, ok bool) {
	if !e.mayBeDeletion() {
		return 0, false
	}
	group, user := e.In.Conversation.Group, e.In.From.User
	d := ad.demotions(group)[user]
	switch {
	case !d.graced():
		return 0, false // the event has come, or no backlog could precede it
	case e.Arrived.UnixMilli() > d.Until:
		return 0, false // the server must not stretch a backlog
	}

	// Whoever has left looks unannounced, because the roster has forgotten it.
	_, named := ad.rosters.record(group).Users[user]
	left := !named && ad.groups.members(group)[user] == 0
	return d.Since, left || !ad.rosters.isUnannounced(group, user)
}
