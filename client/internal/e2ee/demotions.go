package e2ee

import (
	"maps"
	"slices"
	"time"
)

// successorWait is how long a backlog may still bring the successor whom a former admin has announced.
// The server says when a backlog ends, so this device's clock must bound it.
const successorWait = 10 * time.Minute

// demotion is the end of a user's role as an admin. Times are Unix milliseconds.
type demotion struct {
	// At is when this device learnt of it. An earlier announcement does not give the role back.
	At int64
	// Since is the reach that the user had. Its announcements pass that on if they arrive by Until.
	Since, Until int64
	// Event is the tick at which the group's event about it arrived, if the user had its reach until then.
	Event uint64 `json:",omitempty"`
}

// graced reports whether only a list of members has shown the demotion, while a backlog had yet to bring its event.
func (d demotion) graced() bool { return d.Event == 0 && d.Until > d.At }

// formerReach returns the reach of a former admin whose entry is from before its demotion. A group's entries
// arrive in order, so the server could achieve the same by withholding the demotion.
func (ad *admins) formerReach(e *entry) (since int64, ok bool) {
	group, user := e.In.Conversation.Group, e.In.From.User
	d := ad.demotions(group)[user]
	if before := e.Tick < d.Event || d.graced() && e.Arrived.UnixMilli() <= d.Until; !before {
		return 0, false
	}
	_, named := ad.rosters.record(group).Users[user]
	left := !named && ad.groups.members(group)[user] == 0 // see demoteUnannounced
	return d.Since, left || !ad.rosters.isUnannounced(group, user)
}

// reachedBefore reports whether a former admin's deletion counts by the place of the entry that carried it.
func (ad *admins) reachedBefore(h header, carrier *entry) bool {
	since, ok := ad.formerReach(carrier)
	return ok && !h.Resent && writtenAt(h.ReplyTo) >= since
}

// reaches reports whether a former admin's deletion counts by the place of this entry. Its sender may have
// chosen it after the demotion, for a repair. So the entry must have named the target.
func (e *entry) reaches(target string) bool {
	return e.Reach != nil && *e.Reach <= writtenAt(target) && namesTarget(e.In.Payload, target)
}

// mayBeDeletion reports whether an entry is a group's CONTROL message that has yet to be judged.
func (e *entry) mayBeDeletion() bool {
	return !e.Done && e.In.Kind == KindControl && e.In.Conversation.Group != ""
}

// keepReach passes the reach of admins whose role is about to end to their waiting entries.
func (ad *admins) keepReach(group string, users []string) {
	r, _ := ad.record(group)
	for _, e := range ad.inbox.waiting {
		user := e.In.From.User
		if !e.mayBeDeletion() || e.Reach != nil || e.In.Conversation.Group != group || !slices.Contains(users, user) {
			continue
		}
		if since, known := r[user]; known && !ad.rosters.isUnannounced(group, user) {
			e.Reach, e.changed = &since, true
		}
	}
}

// keepFormerReach is keepReach for a new entry, which may come between the list that ended a role and its event.
func (ad *admins) keepFormerReach(e *entry) {
	if !e.mayBeDeletion() {
		return
	}
	if since, ok := ad.formerReach(e); ok {
		e.Reach, e.changed = &since, true
	}
}

// dropReach takes the reach from the chosen entries.
func (ad *admins) dropReach(chosen func(Incoming) bool) {
	for _, e := range ad.inbox.waiting {
		if e.Reach != nil && chosen(e.In) {
			e.Reach, e.changed = nil, true
		}
	}
}

func (ad *admins) demotions(group string) map[string]demotion {
	former := map[string]demotion{}
	ad.env.store.get(prefixDemoted+group, &former)
	return former
}

// demoteUnannounced precedes the leaving of users, after which nothing tells whether they were unannounced.
// If this user leaves, that concerns all.
func (ad *admins) demoteUnannounced(group string, leaving []string) {
	r, _ := ad.record(group)
	all := slices.Contains(leaving, ad.env.self.User)
	ad.demote(group, slices.DeleteFunc(slices.Collect(maps.Keys(r)), func(user string) bool {
		return !all && !slices.Contains(leaving, user) || !ad.rosters.isUnannounced(group, user)
	}), 0, 0)
}

// demote ends the users' reach at once, so that the server cannot give it back. event is 0 unless a group's event says so.
func (ad *admins) demote(group string, users []string, grace time.Duration, event uint64) {
	r, pinned := ad.record(group)
	if !pinned || len(users) == 0 {
		return
	}
	ad.keepReach(group, users)
	former, now := ad.demotions(group), ad.env.now().UnixMilli()
	for _, user := range users {
		d, recorded := former[user]
		since, known := r[user]
		if known || d.graced() && now <= d.Until {
			d.Event = event
		}
		if d.At, d.Until = now, min(d.Until, now); known {
			d.Since, d.Until = since, now+grace.Milliseconds()
		}
		// Only a role with its full reach always gets a record, because the server can invent the others.
		if recorded || known && since == always || len(former) < maxMembers {
			former[user] = d
		}
		delete(r, user)
	}
	ad.env.store.put(prefixDemoted+group, former)
	ad.save(group, r)
}
