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
}

func (ad *admins) demotions(group string) map[string]demotion {
	former := map[string]demotion{}
	ad.env.store.get(prefixDemoted+group, &former)
	return former
}

// demoteUnannounced precedes the end of a roster, after which nothing tells who was unannounced.
func (ad *admins) demoteUnannounced(group string) {
	r, _ := ad.record(group)
	ad.demote(group, slices.DeleteFunc(slices.Collect(maps.Keys(r)), func(user string) bool { return !ad.rosters.isUnannounced(group, user) }), 0)
}

// demote ends the users' reach at once, so that the server cannot give it back.
func (ad *admins) demote(group string, users []string, grace time.Duration) {
	r, pinned := ad.record(group)
	if !pinned || len(users) == 0 {
		return
	}
	former, now := ad.demotions(group), ad.env.now().UnixMilli()
	for _, user := range users {
		d, recorded := former[user]
		since, known := r[user]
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
