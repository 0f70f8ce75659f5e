package group

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	roleMember = storepb.GroupMember_MEMBER
	roleAdmin  = storepb.GroupMember_ADMIN
	roleOwner  = storepb.GroupMember_OWNER
)

func roleOf(m *storepb.GroupMemberRow) storepb.GroupMember_Role { return m.GetMember().GetRole() }

// may reports whether a member is among those whom a setting allows something.
func may(m *storepb.GroupMemberRow, who storepb.GroupSettings_Who) bool {
	return who == storepb.GroupSettings_EVERYONE || roleOf(m) >= roleAdmin
}

func notMember(field string) *nodepb.Fault {
	return fault.New(fault.PermissionDenied, "", "%s: you are not a member", field)
}

// named returns the member with this name, or nil.
func (g *group) named(user string) *storepb.GroupMemberRow { return g.roster.Member(user) }

// memberOf returns the member with this name if it is this account, or nil.
func (g *group) memberOf(user string, account uint64) *storepb.GroupMemberRow {
	if !g.exists() {
		return nil // the rows of a channel's members outlast it
	}
	if m := g.named(user); m != nil && m.GetMember().GetAccount() == account {
		return m
	}
	return nil
}

// size is the number of members.
func (g *group) size() int { return g.roster.Size() }

// capacity is the most members that the group may have.
func (g *group) capacity() int {
	if g.channel != nil {
		return limits.ChannelMembers
	}
	return g.set.current().Members
}

func (t *step) putMember(m *storepb.GroupMemberRow) { t.roster.Put(&t.output, m) }

func (t *step) deleteRows(members memberList) {
	for _, m := range members {
		t.output.Put(core.MemberRow, m.GetMember().GetUser(), nil)
	}
}

// newMember returns a member that is not added yet. Events share members with rows,
// so a member is never changed, only replaced.
func (g *group) newMember(user string, account uint64, role storepb.GroupMember_Role) *storepb.GroupMember {
	return &storepb.GroupMember{User: user, Account: account, Role: role, Shard: g.set.ShardOf(user)}
}

// add adds members with one event. None of their names is in use.
func (t *step) add(
	by string, change storepb.GroupEvent_Change, settings *storepb.GroupSettings, members ...*storepb.GroupMember,
) {
	if t.channel != nil {
		t.channel.Subscribe(&t.output, by, members...)
		t.raiseChannelChange(by, storepb.GroupEvent_ADDED, members...)
		return
	}

	for _, m := range members {
		t.fanout.include(m.GetShard(), t.log.Last)
	}
	t.fanout.save(&t.output)

	order := t.event(by, change, settings, members...)
	epoch := t.raiseEpoch()
	for _, m := range members {
		row := &storepb.GroupMemberRow{Member: m, Joined: order, Epoch: epoch}
		i, _ := t.members.position(m.GetUser())
		t.members = slices.Insert(t.members, i, row)
		t.putMember(row)
	}
}

// leave removes a member. If that is the owner, its successor takes over.
// A group without members is deleted.
func (t *step) leave(m *storepb.GroupMemberRow, by string, ifLast ending) {
	if t.channel != nil {
		t.leaveChannel(m, by, ifLast)
		return
	}
	if len(t.members) == 1 {
		t.delete(by, ifLast)
		return
	}
	t.remove(m, by)
	if roleOf(m) == roleOwner {
		t.rolesChanged("", t.inherit(t.successor()))
	}
}

// remove removes a member, and revokes its invitations so that it cannot return with one.
func (t *step) remove(m *storepb.GroupMemberRow, by string) {
	who := m.GetMember()
	order := t.event(by, storepb.GroupEvent_REMOVED, nil, who)
	t.removals.stale = order
	t.raiseEpoch()

	t.members = slices.DeleteFunc(t.members, func(other *storepb.GroupMemberRow) bool { return other == m })
	t.output.Put(core.MemberRow, who.GetUser(), nil)
	t.forgetProgress()
	t.dropInvitesOf(who.GetUser())

	if !t.members.inShard(who.GetShard()) {
		t.fanout.find(who.GetShard()).until = order
		t.fanout.save(&t.output)
	}

	t.noteLeaver(m, order)
	t.receiptsSoon() // the others may have waited for this member only
}

// setRole stores a member's new role, and returns the member for the event.
func (t *step) setRole(m *storepb.GroupMemberRow, role storepb.GroupMember_Role) *storepb.GroupMember {
	m.Member = proto.CloneOf(m.GetMember())
	m.Member.Role = role
	t.putMember(m)
	return m.GetMember()
}

// rolesChanged tells the group of new roles. In a channel it tells only those who have them.
func (t *step) rolesChanged(by string, members ...*storepb.GroupMember) {
	if t.channel == nil {
		t.event(by, storepb.GroupEvent_ROLE_CHANGED, nil, members...)
		return
	}
	for _, m := range members {
		t.channel.Notify(&t.output, by, storepb.GroupEvent_ROLE_CHANGED, m)
	}
	t.raiseChannelChange(by, storepb.GroupEvent_ROLE_CHANGED, members...)
}

// delete ends the group. Its log loses its content once every branch has the last event.
func (t *step) delete(by string, how ending) {
	if t.channel != nil {
		t.deleteChannel(by, how)
		return
	}

	order := t.event(by, storepb.GroupEvent_DELETED, nil)
	row := deletedRow(t) // while the group has its members

	if row.GetClosed() {
		t.readers = t.members
	} else {
		t.deleteRows(t.members)
	}
	t.members = nil
	t.forgetProgress()
	t.dropAllInvites()
	bans{t}.clear()
	t.fanout.end(&t.output, order)
	t.past().end(how)

	t.row = row
	t.output.Put(core.GroupRow, "", t.row)
}
