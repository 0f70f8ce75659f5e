package e2ee

import (
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// A server without epochs does not report changes of devices. So all members are looked up this often.
	groupRecheck = 10 * time.Minute
	// A group that is not encrypted yet is checked more often.
	plainGroupRecheck = time.Minute
	// A server that lists more members than this is not believed.
	maxMembers = 1 << 16
)

// groupRecord exists for each group that is encrypted, and for good.
type groupRecord struct {
	Encrypted bool
	// Flagged means that the server has the group's field "encrypted" set, or will never take it.
	Flagged bool `json:",omitempty"`
}

type groupState struct {
	lookup
	joined uint64 // the tick of the event that added this user, in this run
	// The server's answer.
	channel, flagged bool
	epoch            uint64
	admins           []string

	keyless string // a member without keys, who keeps the group plain

	drafts []string // the ids of the latest messages that had drafts

	flagFailure   *failure
	flagPostponed bool
	// checked is the revision at which every member's devices were last known to have our sender key,
	// or the group was known to be plain.
	checked   uint64
	checkedAt time.Time
	key       *outboundKey
}

// groups knows each group's members, whether it is encrypted, and this device's sender key in it.
type groups struct {
	env       *env
	account   *ownAccount
	admins    *admins
	directory *directory
	sessions  *sessions
	rosters   *rosters
	backlog   *backlog
	sent      *sentLog
	inbox     *inbox

	states    map[string]*groupState
	unflagged []string // encrypted groups that the server may take for plain ones
	flagging  bool
}

func (gs *groups) record(id string) (g groupRecord) {
	gs.env.store.get(prefixGroup+id, &g)
	return g
}

func (gs *groups) state(id string) *groupState {
	if gs.states[id] == nil {
		gs.states[id] = &groupState{}
	}
	return gs.states[id]
}

// load also deletes the sender keys that earlier releases stored.
func (gs *groups) load() {
	for _, key := range gs.env.store.keys(oldPrefixShares) {
		gs.env.store.delete(key)
	}
	for _, id := range gs.encrypted() {
		if _, pinned := gs.admins.record(id); !pinned {
			gs.admins.lookUp(id)
		}
		g := gs.record(id)
		if gs.env.store.put(prefixGroup+id, g); !g.Flagged {
			gs.unflagged = append(gs.unflagged, id)
		}
	}
}

func (gs *groups) members(group string) map[string]uint64 {
	members := map[string]uint64{}
	gs.env.store.get(prefixMembers+group, &members)
	return members
}

func (gs *groups) markEncrypted(group string) {
	if !gs.record(group).Encrypted {
		gs.env.store.put(prefixGroup+group, groupRecord{Encrypted: true})
		gs.state(group).checked = 0
		gs.unflagged = append(gs.unflagged, group)
		gs.admins.lookUp(group)
		gs.env.secrets++
	}
}

func (gs *groups) encrypted() []string {
	var groups []string
	for _, key := range gs.env.store.keys(prefixGroup) {
		groups = append(groups, strings.TrimPrefix(key, prefixGroup))
	}
	return groups
}

// joined asks whether a group is encrypted. No event says so, and its first message may be a forgery in plaintext.
func (gs *groups) joined(group string) {
	if !gs.record(group).Encrypted && gs.account.hasDirectory() {
		gs.state(group).joined = gs.env.tick()
		gs.mayBeFlagged(group)
	}
}

// mayBeFlagged reports whether the answer for joined is missing, and asks for it.
func (gs *groups) mayBeFlagged(group string) bool {
	state := gs.states[group]
	if state == nil || state.asked >= state.joined {
		return false
	}
	gs.listMembers(group, state)
	return true
}

func (gs *groups) invalidate(group string) {
	state := gs.state(group)
	state.stale, state.checked = gs.env.tick(), 0
}

func groupPath(id string) string { return "/v1/groups/" + url.PathEscape(id) }

func pageQuery(after string, limit int) string {
	query := url.Values{"limit": {strconv.Itoa(limit)}}
	if after != "" {
		query.Set("after", after)
	}
	return query.Encode()
}

// markFlagged notes that the server calls a group encrypted.
func (gs *groups) markFlagged(id string) {
	gs.markEncrypted(id)
	gs.state(id).flagged = true
	gs.env.store.put(prefixGroup+id, groupRecord{Encrypted: true, Flagged: true})
}

// flagNext tells the server of the next encrypted group, so that it can tell newcomers. A member
// that only reads does so too, because the groups of release 0.2 were encrypted without the flag.
func (gs *groups) flagNext() {
	for len(gs.unflagged) > 0 && !gs.flagging && gs.account.hasDirectory() {
		id := gs.unflagged[0]
		state := gs.state(id)
		if gs.unflagged = gs.unflagged[1:]; state.flagged || state.flagPostponed {
			continue
		}
		gs.flagging = true
		gs.env.try("PATCH", groupPath(id), map[string]bool{"encrypted": true}, nil, func(f *failure) {
			if f.quarantined() {
				gs.flagging, state.flagPostponed = false, true
				gs.env.postpone(func() { state.flagPostponed, gs.unflagged = false, append(gs.unflagged, id) })
				return
			}
			gs.flagging, state.flagged, state.flagFailure = false, f == nil, f
			if f == nil {
				state.epoch = 0 // the epoch of a plain group may have missed changes of devices
				gs.invalidate(id)
			}
			if f == nil || f.Code == "permission_denied" || f.Code == "not_found" {
				gs.env.store.put(prefixGroup+id, groupRecord{Encrypted: true, Flagged: true})
			}
		})
	}
}

func (gs *groups) prepare(id string, s stage) Sealed {
	state, encrypted := gs.state(id), gs.record(id).Encrypted
	recheck := plainGroupRecheck
	if encrypted {
		recheck = groupRecheck
	}
	switch checked := state.checked == gs.directory.revision && gs.env.within(state.checkedAt, recheck); {
	case !encrypted && state.channel:
		return Sealed{Epoch: state.epoch}
	case !encrypted && checked && gs.isStillKeyless(state.keyless, s):
		return Sealed{Epoch: state.epoch}
	case checked && gs.usable(state.key):
		return gs.awaitKey(state, s)
	case !gs.directory.current(&state.lookup, groupRecheck):
		gs.listMembers(id, state)
		return Sealed{Wait: true, quarantined: state.quarantined}
	case state.failure != nil:
		return gs.unlisted(*state.failure, encrypted)
	}

	members := slices.Sorted(maps.Keys(gs.members(id)))
	wait, lacksQuarantined, allHaveKeys := false, false, true
	state.keyless = ""
	if !encrypted {
		state.keyless = gs.firstKeyless(members)
	}
	if state.keyless != "" && !gs.directory.freshForPlaintext(state.keyless, s) {
		wait = true
	}
	for _, user := range members {
		maxAge := groupRecheck
		if gs.directory.peer(user).Key == nil {
			maxAge = recheck
		}
		switch {
		case gs.directory.fresh(user, maxAge), gs.directory.keyMayFollow(user):
			allHaveKeys = allHaveKeys && gs.directory.memberEncrypts(user)
		case gs.directory.lookup(user).quarantined:
			lacksQuarantined = true
		default:
			wait = true
		}
	}
	if wait {
		return Sealed{Wait: true}
	}
	if sealed, failed := gs.directory.lookupFailed(members...); failed {
		return sealed
	}
	if !encrypted && !allHaveKeys {
		state.checked, state.checkedAt = gs.directory.revision, gs.env.now()
		return Sealed{Epoch: state.epoch}
	}
	if lacksQuarantined {
		return Sealed{Wait: true, quarantined: true}
	}
	if !encrypted && len(members) <= 1 && s < toSend {
		return Sealed{Epoch: state.epoch} // its creator may yet add a bot, so it must show no lock
	}
	gs.markEncrypted(id)
	return gs.prepareEncrypted(id, members, s)
}

// firstKeyless returns a member without keys, or "". One is enough to keep a group plain, so only that
// one is looked up as often as the recipient of a direct message.
func (gs *groups) firstKeyless(members []string) string {
	for _, user := range members {
		if !gs.directory.memberEncrypts(user) && !gs.directory.lookup(user).quarantined {
			return user
		}
	}
	return ""
}

// isStillKeyless reports whether the last answer about the result of firstKeyless counts. If not, it asks again.
func (gs *groups) isStillKeyless(user string, s stage) bool {
	return user != "" && gs.directory.freshForPlaintext(user, s) && gs.directory.lookup(user).failure == nil
}

// prepareEncrypted goes on for an encrypted group whose members' devices are known.
func (gs *groups) prepareEncrypted(id string, members []string, s stage) Sealed {
	if gs.account.Seed == nil {
		return gs.account.notApproved()
	}
	state := gs.state(id)
	state.checked = 0
	if s == toSend && state.epoch != 0 && !state.flagged {
		if f := state.flagFailure; f != nil {
			state.flagFailure = nil
			return f.refusal("the server does not let the group be encrypted")
		}
		gs.unflagged = append([]string{id}, slices.DeleteFunc(gs.unflagged, func(other string) bool { return other == id })...)
		return Sealed{Wait: true, quarantined: state.flagPostponed}
	}
	gs.rosters.reportMembers(id, members)
	wait := s == toSend && gs.backlog.await().Wait
	for _, user := range members {
		if s >= toConnect && !gs.directory.keyMayFollow(user) && !gs.sessions.connected(user, gs.directory.peer(user).recipients(), false) {
			wait = true
		}
	}
	if wait || s < toSend {
		return Sealed{Wait: wait, Encrypted: !wait}
	}
	if err := gs.shareSenderKey(id, members); err != nil {
		return refused(ReasonFailed, "share the sender key: "+err.Error())
	}
	state.checked, state.checkedAt = gs.directory.revision, gs.env.now()
	return gs.awaitKey(state, s)
}

// listedGroup is the server's answer about a group.
type listedGroup struct {
	Type      string
	Encrypted bool
	Epoch     uint64 `json:",string"`
}

// listedMember is a member, with the epoch at which it joined or its devices last changed.
type listedMember struct {
	User  string
	Role  string
	Epoch uint64 `json:",string"`
}

// listMembers finds out whether the group is a channel, and if not, who its members are. The epoch is
// read first, then the members, then their devices. So the server refuses a send if any of them is old.
func (gs *groups) listMembers(id string, state *groupState) {
	if state.busy {
		return
	}
	state.busy = true
	asked := gs.env.tick()
	var group listedGroup
	var members []listedMember
	finish := func(f *failure) {
		if state.quarantined = f.quarantined(); state.quarantined {
			gs.env.postpone(func() {
				state.busy = false
				gs.listMembers(id, state)
			})
			return
		}
		state.busy, state.asked, state.answeredAt, state.failure = false, asked, gs.env.now(), f
		if f == nil && !state.channel {
			gs.update(id, group, members)
			gs.admins.learn(id)
		}
		gs.inbox.retry(func(e *entry) bool { return e.checking })
	}
	var page func(after string)
	page = func(after string) {
		var answer struct {
			Members []listedMember
			Next    string
			End     bool
		}
		gs.env.try("GET", groupPath(id)+"/members?"+pageQuery(after, 1024), nil, &answer, func(f *failure) {
			switch members = append(members, answer.Members...); {
			case f != nil:
				finish(f)
			case len(members) > maxMembers:
				finish(&failure{Detail: "it lists too many members"})
			case !answer.End && answer.Next > after:
				page(answer.Next)
			default:
				finish(nil)
			}
		})
	}
	gs.env.try("GET", groupPath(id), nil, &group, func(f *failure) {
		state.channel = f == nil && gs.isChannel(id, group)
		if f != nil || state.channel {
			finish(f)
		} else {
			page("")
		}
	})
}

// update takes the server's answer, and invalidates the members whose devices may have changed.
func (gs *groups) update(id string, group listedGroup, listed []listedMember) {
	state := gs.state(id)
	old, members, now := gs.members(id), map[string]uint64{}, gs.env.tick()
	state.admins = nil
	for _, member := range listed {
		if member.Role == "OWNER" || member.Role == "ADMIN" {
			state.admins = append(state.admins, member.User)
		}
		if members[member.User] = old[member.User]; members[member.User] == 0 {
			members[member.User] = now
		}

		changed := state.devicesChanged(group, member)
		if changed && old[member.User] != 0 {
			state.key = nil // a sibling may have forwarded it to a device that has been unlinked since
		}
		delete(old, member.User)
		mayHaveChanged := member.Epoch == 0 && group.Epoch != state.epoch // the server has no epoch for it
		if changed || mayHaveChanged {
			gs.directory.invalidate(member.User)
		}
	}
	gs.env.store.put(prefixMembers+id, members)
	gs.rosters.forgetMembers(id, slices.Collect(maps.Keys(old)))
	if group.Epoch != state.epoch {
		state.flagFailure = nil
	}
	state.epoch, state.checked = group.Epoch, 0
	if group.Encrypted {
		gs.markFlagged(id)
	}
}
