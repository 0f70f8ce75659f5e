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
	// The server's answer.
	channel, flagged bool
	epoch            uint64

	flagFailure *failure
	// checked is the revision at which every member's devices were last known to have our sender key,
	// or the group was known to be plain.
	checked   uint64
	checkedAt time.Time
	key       *outboundKey
}

func (m *Machine) group(id string) (g groupRecord) {
	m.store.get(prefixGroup+id, &g)
	return g
}

func (m *Machine) groupState(id string) *groupState {
	if m.groups[id] == nil {
		m.groups[id] = &groupState{}
	}
	return m.groups[id]
}

// loadGroups also deletes the sender keys that released versions stored.
func (m *Machine) loadGroups() {
	for _, key := range m.store.keys(oldPrefixShares) {
		m.store.delete(key)
	}
	for _, id := range m.encryptedGroups() {
		g := m.group(id)
		if m.store.put(prefixGroup+id, g); !g.Flagged {
			m.unflagged = append(m.unflagged, id)
		}
	}
}

func (m *Machine) members(group string) map[string]uint64 {
	members := map[string]uint64{}
	m.store.get(prefixMembers+group, &members)
	return members
}

func (m *Machine) markEncrypted(group string) {
	if !m.group(group).Encrypted {
		m.store.put(prefixGroup+group, groupRecord{Encrypted: true})
		m.groupState(group).checked = 0
		m.unflagged = append(m.unflagged, group)
		m.secrets++
	}
}

func (m *Machine) encryptedGroups() []string {
	var groups []string
	for _, key := range m.store.keys(prefixGroup) {
		groups = append(groups, strings.TrimPrefix(key, prefixGroup))
	}
	return groups
}

func (m *Machine) invalidateGroup(group string) {
	state := m.groupState(group)
	state.stale, state.checked = m.tick(), 0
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
func (m *Machine) markFlagged(id string) {
	m.markEncrypted(id)
	m.groupState(id).flagged = true
	m.store.put(prefixGroup+id, groupRecord{Encrypted: true, Flagged: true})
}

// flagGroups tells the server of the next encrypted group, so that it can tell newcomers. Released
// clients do not, so a member that only reads does it too.
func (m *Machine) flagGroups() {
	for len(m.unflagged) > 0 && !m.flagging && m.hasDirectory() {
		id := m.unflagged[0]
		state := m.groupState(id)
		if m.unflagged = m.unflagged[1:]; state.flagged {
			continue
		}
		m.flagging = true
		m.call("PATCH", groupPath(id), map[string]bool{"encrypted": true}, nil, func(f *failure) {
			m.flagging, state.flagged, state.flagFailure = false, f == nil, f
			if f == nil {
				state.epoch = 0 // the epoch of a plain group may have missed changes of devices
				m.invalidateGroup(id)
			}
			if f == nil || f.Code == "permission_denied" || f.Code == "not_found" {
				m.store.put(prefixGroup+id, groupRecord{Encrypted: true, Flagged: true})
			}
		})
	}
}

func (m *Machine) prepareGroup(id string, s stage) Sealed {
	state, encrypted := m.groupState(id), m.group(id).Encrypted
	recheck := plainGroupRecheck
	if encrypted {
		recheck = groupRecheck
	}
	switch checked := state.checked == m.revision && m.within(state.checkedAt, recheck); {
	case !encrypted && (checked || state.channel):
		return Sealed{Epoch: state.epoch}
	case checked && m.usable(state.key):
		return m.awaitKey(state, s)
	case !m.current(&state.lookup, groupRecheck):
		m.listMembers(id, state)
		return Sealed{Wait: true}
	case state.failure != nil:
		return m.unlisted(*state.failure, encrypted)
	}

	members := slices.Sorted(maps.Keys(m.members(id)))
	wait, allHaveKeys := false, true
	for _, user := range members {
		maxAge := groupRecheck
		if m.peer(user).Key == nil {
			maxAge = recheck
		}
		wait = !m.fresh(user, maxAge) || wait
		allHaveKeys = allHaveKeys && (m.encrypts(user) || user == m.self.User && m.hasDirectory())
	}
	if wait {
		return Sealed{Wait: true}
	}
	if sealed, failed := m.lookupFailed(members...); failed {
		return sealed
	}
	if !encrypted && !allHaveKeys {
		state.checked, state.checkedAt = m.revision, m.now()
		return Sealed{Epoch: state.epoch}
	}
	if len(members) > 1 || s == toSend { // a group's creator may yet add a bot
		m.markEncrypted(id)
	}
	return m.prepareEncrypted(id, members, s)
}

// unlisted answers for a group whose members the server has refused to list.
func (m *Machine) unlisted(f failure, encrypted bool) Sealed {
	switch {
	case encrypted:
		return refused(ReasonFailed, "you are not a member of the group, or the server does not list its members")
	case !m.hasDirectory():
		return Sealed{}
	case f.Code == "not_found": // as the server answers a send
		f.Code = "permission_denied"
	}
	return f.refusal("the server does not say whether the group is encrypted")
}

// prepareEncrypted goes on for an encrypted group whose members' devices are known.
func (m *Machine) prepareEncrypted(id string, members []string, s stage) Sealed {
	if m.account.Seed == nil {
		return m.notApproved()
	}
	state := m.groupState(id)
	state.checked = 0
	if s == toSend && state.epoch != 0 && !state.flagged {
		if f := state.flagFailure; f != nil {
			state.flagFailure = nil
			return f.refusal("the server does not let the group be encrypted")
		}
		m.unflagged = append([]string{id}, slices.DeleteFunc(m.unflagged, func(other string) bool { return other == id })...)
		return Sealed{Wait: true}
	}
	if m.group(id).Encrypted {
		m.reportMembers(id, members)
	}
	wait := s == toSend && m.awaitBacklog().Wait
	for _, user := range members {
		if s >= toConnect && !m.connected(user, m.peer(user).recipients(), false) {
			wait = true
		}
	}
	if wait || s < toSend {
		return Sealed{Wait: wait, Encrypted: !wait}
	}
	if err := m.shareSenderKey(id, members); err != nil {
		return refused(ReasonFailed, "share the sender key: "+err.Error())
	}
	state.checked, state.checkedAt = m.revision, m.now()
	return m.awaitKey(state, s)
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
	Epoch uint64 `json:",string"`
}

// listMembers finds out whether the group is a channel, and if not, who its members are. The epoch is
// read first, then the members, then their devices. So the server refuses a send if any of them is old.
func (m *Machine) listMembers(id string, state *groupState) {
	if state.busy {
		return
	}
	state.busy = true
	asked := m.tick()
	var group listedGroup
	var members []listedMember
	finish := func(f *failure) {
		state.busy, state.asked, state.answeredAt, state.failure = false, asked, m.now(), f
		if f == nil && !state.channel {
			m.updateGroup(id, group, members)
		}
	}
	var page func(after string)
	page = func(after string) {
		var answer struct {
			Members []listedMember
			Next    string
			End     bool
		}
		m.call("GET", groupPath(id)+"/members?"+pageQuery(after, 1024), nil, &answer, func(f *failure) {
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
	m.call("GET", groupPath(id), nil, &group, func(f *failure) {
		if state.channel = f == nil && group.Type == "CHANNEL" && !m.group(id).Encrypted; f != nil || state.channel {
			finish(f)
		} else {
			page("")
		}
	})
}

// updateGroup takes the server's answer, and invalidates the members whose devices may have changed.
func (m *Machine) updateGroup(id string, group listedGroup, listed []listedMember) {
	state := m.groupState(id)
	all := group.Epoch < state.epoch || group.Encrypted && !state.flagged
	old, members, now := m.members(id), map[string]uint64{}, m.tick()
	for _, member := range listed {
		if members[member.User] = old[member.User]; members[member.User] == 0 {
			members[member.User] = now
		}
		if old[member.User] != 0 && group.Epoch != state.epoch && (all || member.Epoch > state.epoch) {
			state.key = nil // a sibling may have forwarded it to a device that has been unlinked since
		}
		delete(old, member.User)
		if group.Epoch != state.epoch && (all || member.Epoch == 0 || member.Epoch > state.epoch) {
			m.invalidate(member.User)
		}
	}
	m.store.put(prefixMembers+id, members)
	m.forgetMembers(id, slices.Collect(maps.Keys(old)))
	if group.Epoch != state.epoch {
		state.flagFailure = nil
	}
	state.epoch, state.checked = group.Epoch, 0
	if group.Encrypted && !mutantPlainNewcomer {
		m.markFlagged(id)
	}
}
