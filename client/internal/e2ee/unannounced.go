package e2ee

import "slices"

// An unannounced member has no right as an admin. The roster tells only who is unannounced now, and forgets
// those who leave. So an entry that waits keeps what held at its place, and a role ends before the roster forgets.

func (ro *rosters) isUnannounced(group, user string) bool {
	r := ro.record(group)
	return r.Complete && user != ro.env.self.User && (r.Users[user] == "" || r.Users[user] == Unannounced)
}

// markUnannounced marks a new entry that must wait, if its sender is unannounced. One with a Reach is from
// an announced admin, whom the roster may have forgotten.
func (ad *admins) markUnannounced(e *entry) {
	if group := e.In.Conversation.Group; group != "" && !e.Done && e.Reach == nil && ad.rosters.isUnannounced(group, e.In.From.User) {
		e.Unannounced, e.changed = true, true
	}
}

// unmarkAnnounced takes the mark from the users' entries that follow their announcement, which was read late.
func (ad *admins) unmarkAnnounced(announcement *entry, users []string) {
	group := announcement.In.Conversation.Group
	for _, e := range ad.inbox.waiting {
		user := e.In.From.User
		if e.Unannounced && e.Tick > announcement.Tick && e.In.Conversation.Group == group && slices.Contains(users, user) && !ad.rosters.isUnannounced(group, user) {
			e.Unannounced, e.changed = false, true
		}
	}
}
