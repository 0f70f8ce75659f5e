package e2ee

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
)

// An admin's encrypted deletion applies to any member's message. Roles are not signed, so a role that
// rests on the server's word alone does not reach the messages from before this device learnt of it.

// adminsRecord has each admin's reach: the time of the oldest message of others that it may delete, in
// Unix milliseconds.
// It outlives every membership, because the server could forge a leaving to have other admins pinned.
type adminsRecord map[string]int64

const (
	// always is the time of the admins that were pinned at first sight, and of those whom they announced.
	always = 0
	// A sibling is told of this many admins of a group, for this many groups in a message.
	adminsPassed, groupsPerMessage = 100, 8
)

// admins knows whose deletions reach which messages.
type admins struct {
	env       *env
	account   *ownAccount
	backlog   *backlog
	directory *directory
	groups    *groups
	rosters   *rosters
	inbox     *inbox

	due []string // encrypted groups whose roles must be looked up, each at most once
}

// hasBody reports whether a payload is a rookery.content.v1.Content with this body.
func hasBody(payload []byte, name string) bool {
	var content map[string]json.RawMessage
	return json.Unmarshal(payload, &content) == nil && content[name] != nil
}

// listed reports whether the server's answer about a group is current, and asks for it if not.
func (gs *groups) listed(group string) bool {
	state := gs.state(group)
	if gs.directory.current(&state.lookup, groupRecheck) {
		return true
	}
	gs.listMembers(group, state)
	return false
}

// known is listed, and pins the admins if the answer is from before the group was encrypted.
func (ad *admins) known(group string) bool {
	if !ad.groups.listed(group) {
		return false
	}
	if _, pinned := ad.record(group); !pinned {
		ad.learn(group)
	}
	return true
}

func (ad *admins) record(group string) (r adminsRecord, pinned bool) {
	r = adminsRecord{}
	return r, ad.env.store.get(prefixAdmins+group, &r)
}

func (ad *admins) save(group string, r adminsRecord) {
	if old, pinned := ad.record(group); !pinned || !maps.Equal(old, r) {
		ad.env.store.put(prefixAdmins+group, r)
		ad.env.secrets++
	}
}

// lookUp has a group's roles looked up soon. A device that only reads would otherwise first ask when a deletion comes.
func (ad *admins) lookUp(group string) {
	if ad.groups.record(group).Encrypted && !slices.Contains(ad.due, group) {
		ad.due = append(ad.due, group)
	}
}

// groupEvent ends roles, and looks them up if one may have changed.
func (ad *admins) groupEvent(group string, c MemberChange) {
	r, pinned := ad.record(group)
	former := ad.demotions(group)
	gone := slices.DeleteFunc(slices.Clone(c.Removed), func(user string) bool {
		_, known := r[user]
		return !known && former[user].At == 0
	})
	ad.demote(group, append(gone, c.Demoted...), 0)

	sameMembers := len(c.Added)+len(c.Removed) == 0 // so the event may be about a role
	if !pinned || sameMembers || len(gone) > 0 {
		ad.lookUp(group)
	}
}

func (ad *admins) lookUpNext() {
	for len(ad.due) > 0 && ad.account.hasDirectory() {
		switch group := ad.due[0]; {
		case ad.groups.listed(group):
			ad.learn(group)
		case ad.groups.state(group).quarantined: // its postponed request ends in learn
		default:
			return
		}
		ad.due = ad.due[1:]
	}
}

// learn takes the admins of the server's last answer.
func (ad *admins) learn(group string) {
	state := ad.groups.state(group)
	if state.failure != nil || !ad.groups.record(group).Encrypted {
		return
	}
	r, pinned := ad.record(group)
	for _, user := range state.admins {
		if _, known := r[user]; known || len(r) >= maxMembers {
			continue
		}
		r[user] = ad.listedReach(pinned)
		if ad.directory.peer(user).Key == nil {
			ad.directory.fresh(user, forever) // or the server could choose the key later
		}
	}
	ad.save(group, r)

	if state.asked > state.stale { // or the answer may be older than a promotion
		listed := func(user string) bool { return slices.Contains(state.admins, user) }
		ad.demote(group, slices.DeleteFunc(slices.Collect(maps.Keys(r)), listed), ad.grace())
	}
}

// announced gives a user the reach of the admin who has promoted it.
func (ad *admins) announced(group, by string, c control, arrived time.Time) {
	since, counts := ad.promotedReach(group, by, c, arrived)
	if !counts {
		return
	}

	r, _ := ad.record(group)
	r[c.Promoted] = since
	ad.save(group, r)

	ad.directory.fresh(c.Promoted, forever)
	ad.groups.invalidate(group) // the role may have ended already
	ad.lookUp(group)
}

// keyChanged makes a user a new admin wherever it was one, because the server can reset an account key.
func (ad *admins) keyChanged(user string) {
	ad.dropReach(func(in Incoming) bool { return in.From.User == user })
	for _, key := range ad.env.store.keys(prefixAdmins) {
		group := key[len(prefixAdmins):]
		r, _ := ad.record(group)
		if _, known := r[user]; known {
			r[user] = ad.env.now().UnixMilli()
			ad.save(group, r)
		}
		if former := ad.demotions(group); former[user].Until != 0 {
			former[user] = demotion{At: former[user].At}
			ad.env.store.put(prefixDemoted+group, former)
		}
	}
}

// writtenAt returns the time in a message's id, or 0. Unlike the server's time, the id is inside the encryption.
func writtenAt(id string) int64 {
	u, err := uuid.Parse(id)
	if err != nil || u.Version() != 7 {
		return 0
	}
	return time.Unix(u.Time().UnixTime()).UnixMilli()
}

// pins returns the admins of these groups who may delete any message.
func (ad *admins) pins(groups []string) map[string][]string {
	pins := map[string][]string{}
	for _, group := range groups {
		if r, pinned := ad.record(group); pinned {
			maps.DeleteFunc(r, func(_ string, since int64) bool { return since != always })
			pins[group] = slices.Sorted(maps.Keys(r))[:min(len(r), adminsPassed)]
		}
	}
	return pins
}

// takePins takes the admins that a sibling has pinned.
func (ad *admins) takePins(pins map[string][]string) {
	for group, users := range pins {
		if !ad.takesSiblingsAdmins(group) {
			continue
		}
		r := adminsRecord{}
		for _, user := range users {
			r[user] = always
		}
		ad.save(group, r)
		ad.dropReach(func(in Incoming) bool { return in.Conversation.Group == group })
	}
}

// Promoted reports that this device has made a member an admin or the owner. It announces the role, and
// the member, who may have joined by a link.
func (m *Machine) Promoted(group, user string) {
	m.rosters.groupEvent(group, MemberChange{Added: []string{user}})
	m.rosters.announce(group, control{Added: []string{user}, Promoted: user, PromotedAt: m.env.now().UnixMilli()})
}
