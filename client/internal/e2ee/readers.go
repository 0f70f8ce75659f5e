package e2ee

import (
	"cmp"
	"maps"
	"slices"
)

// The server says who the members of a group and the contacts of a user are. So that it cannot add a
// reader silently, a key goes only to users whom this device has stored and reported.

// Source is how this device knows of a reader.
type Source string

const (
	// Listed readers were in the server's list when this device first asked.
	Listed Source = "listed"
	// Announced readers were named inside the encryption, by the device that added or invited them.
	Announced Source = "announced"
	// Unannounced readers were added by the server, a token, an older client or an unannounced member, or by a link that nobody has confirmed.
	Unannounced Source = "unannounced"
)

type readers map[string]Source

// rosterRecord has the members of a group that the application has been shown.
type rosterRecord struct {
	// Users also has, without a Source, those whom only a group event has named so far.
	Users readers
	// Complete means that it began with all members, so that any other has been added since.
	Complete bool
	// Claims has, for a user in Users, the first member who has announced that user while unannounced itself.
	Claims map[string]string `json:",omitempty"`
}

func (r rosterRecord) names(user string) bool {
	_, named := r.Users[user]
	return named
}

// add stores the users that are new, and returns them.
func (r readers) add(users []string, source Source) (added []string) {
	for _, user := range users {
		if r[user] == "" || r[user] == Unannounced && source == Announced {
			r[user], added = source, append(added, user)
		}
	}
	return added
}

// rosters stores the readers that the application has been shown, of each group and of status posts.
type rosters struct {
	env     *env
	account *ownAccount
	admins  *admins
	groups  *groups
	sent    *sentLog
	ready   *readyQueue
}

func (ro *rosters) record(group string) rosterRecord {
	r := rosterRecord{Users: readers{}, Claims: map[string]string{}}
	ro.env.store.get(prefixRoster+group, &r)
	return r
}

// reportReaders stores and reports those of the users that are not in known.
func (ro *rosters) reportReaders(c Conversation, known readers, users []string, source Source, by string) {
	others := slices.DeleteFunc(slices.Clone(users), func(user string) bool { return user == ro.env.self.User })
	if added := known.add(others, source); added != nil {
		ro.ready.notify(Notice{Type: ReadersAdded, Conversation: c, Users: added, Source: source, User: by})
	}
}

// sourceOfList is the Source of a user whom only the server's list names.
func sourceOfList(complete bool) Source {
	if complete {
		return Unannounced
	}
	return Listed
}

// reportMembers must precede the sharing of a sender key.
func (ro *rosters) reportMembers(group string, members []string) {
	r := ro.record(group)
	ro.reportReaders(Conversation{Group: group}, r.Users, members, sourceOfList(r.Complete), "")
	r.Complete = true
	ro.env.store.put(prefixRoster+group, r)
}

func (ro *rosters) forgetMembers(group string, users []string) {
	if len(users) == 0 {
		return
	}
	ro.admins.demoteLeaving(group, users)
	if slices.Contains(users, ro.env.self.User) {
		ro.env.store.delete(prefixRoster + group)
		return
	}
	r := ro.record(group)
	for _, user := range users {
		delete(r.Users, user)
	}
	maps.DeleteFunc(r.Claims, func(user, by string) bool { return !r.names(user) || !r.names(by) })
	ro.env.store.put(prefixRoster+group, r)
}

// groupEvent takes a change that the application is shown. That is enough for the members that a
// group has before it is encrypted.
func (ro *rosters) groupEvent(group string, c MemberChange) {
	ro.groups.invalidate(group)
	ro.forgetMembers(group, c.Removed)
	if !c.Created && len(c.Added) == 0 {
		return
	}

	r := ro.record(group)
	var source Source
	switch {
	case !ro.groups.record(group).Encrypted:
		source = Listed
	case c.Created && !r.Complete: // the server can send this event at any time, so it counts as a first list
		ro.reportMembers(group, c.Added)
		return
	}
	r.Users.add(c.Added, source)
	r.Complete = r.Complete || c.Created
	ro.env.store.put(prefixRoster+group, r)
}

// GroupChanged reports that this device has changed a group, so that its next message need not wait
// for the event. c is empty if it has only joined, or if the outcome is unknown. In an encrypted group,
// the device announces whom it has added.
func (m *Machine) GroupChanged(group string, c MemberChange) {
	m.rosters.groupEvent(group, c)
	if !c.Created && len(c.Added) > 0 {
		m.rosters.announce(group, control{Added: c.Added})
	}
}

func (ro *rosters) announce(group string, c control) {
	if !ro.groups.record(group).Encrypted {
		return
	}
	ro.admins.announced(group, ro.env.self.User, c, ro.env.now())
	ro.announced(group, ro.env.self.User, c.Added)
	ro.sent.sendToGroup(group, c)
}

// announced takes a member's word that it has added the users.
func (ro *rosters) announced(group, by string, users []string) {
	r := ro.record(group)
	if len(r.Users)+len(users) > maxMembers {
		return
	}
	users = slices.DeleteFunc(slices.Clone(users), func(user string) bool { return !r.mayBeAnnounced(user, by) })
	switch {
	case r.mayAnnounce(by, ro.env.self.User):
		ro.confirm(group, r, by, users)
	case r.names(by):
		for _, user := range users {
			r.Claims[user] = cmp.Or(r.Claims[user], by)
		}
	default:
		return
	}
	ro.env.store.put(prefixRoster+group, r)
}

// confirm reports users as announced, and then the users whom each of them has claimed to have added.
func (ro *rosters) confirm(group string, r rosterRecord, by string, users []string) {
	ro.reportReaders(Conversation{Group: group}, r.Users, users, Announced, by)
	for _, user := range users {
		if claimed := r.takeClaims(user); claimed != nil {
			ro.confirm(group, r, user, claimed)
		}
	}
}

// takeClaims deletes a member's claims, and returns their users in order.
func (r rosterRecord) takeClaims(by string) (users []string) {
	for user, claimant := range r.Claims {
		if claimant == by {
			users = append(users, user)
			delete(r.Claims, user)
		}
	}
	slices.Sort(users)
	return users
}

// audience returns the contacts that status posts are encrypted for. The store of an earlier release
// has no such record.
func (ro *rosters) audience() (r readers, complete bool) {
	r = readers{}
	return r, ro.env.store.get(keyAudience, &r)
}

// reportAudience must precede the sharing of a status key.
func (ro *rosters) reportAudience(users []string) {
	r, complete := ro.audience()
	ro.reportReaders(Conversation{}, r, users, sourceOfList(complete), "")
	ro.saveAudience(r)
}

func (ro *rosters) saveAudience(r readers) {
	ro.env.store.put(keyAudience, r)
	ro.env.secrets++
}

// UnannouncedContacts returns those of the contacts that no approved device of this user has added.
func (m *Machine) UnannouncedContacts(contacts []string) []string {
	r, complete := m.rosters.audience()
	return slices.DeleteFunc(append([]string{}, contacts...), func(user string) bool {
		return !complete || r.accepts(user, m.env.self.User)
	})
}

// ContactChanged reports that this device has added or removed a contact.
func (m *Machine) ContactChanged(user string, added bool) {
	change := map[string]bool{user: added}
	m.rosters.changeContacts(change)
	m.siblings.tell(control{Contacts: change})
}

func (ro *rosters) changeContacts(changes map[string]bool) {
	r, _ := ro.audience()
	for user, added := range changes {
		if r[user] = Announced; !added {
			delete(r, user)
		}
	}
	ro.saveAudience(r)
}

// acceptedContacts returns the contacts that another device need not warn of, in order.
func (ro *rosters) acceptedContacts() []string {
	r, _ := ro.audience()
	maps.DeleteFunc(r, func(_ string, source Source) bool { return source == Unannounced })
	return slices.Sorted(maps.Keys(r))
}
