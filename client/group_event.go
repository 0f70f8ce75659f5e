package client

import clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"

// GroupEvent is an Event: a group was changed. Like a Message it is delivered once and
// in the group's order, to all members, the device that made the change included. The
// first event that a member gets is the one that added it, and the last is the one
// that removed it.
type GroupEvent struct {
	// Seq is the position in this user's mailbox.
	Seq   uint64
	Group string
	// Order is the position among the group's messages and events.
	Order uint64
	Time  Time
	// By is the user who made the change; empty if the server chose a new owner.
	By string
	// Change is 0 for a change that this version does not know.
	Change GroupChange
	// Members are those whom the change concerns.
	Members []Member
	// Settings are set, all of them, for GroupCreated and GroupUpdated.
	Settings GroupSettings
	// Data is set together with Settings.
	Data Data
	// PastVisible is set together with Settings. When it turns true, History reaches back to before the user joined.
	PastVisible bool
	// Channel is true if the group is a channel. Its members hear of changes of their own
	// membership only, with Order 0. Subscribers also get GroupUpdated, with Seq 0.
	Channel bool
	// Closed is true with GroupDeleted if a backend has closed the group. Its members can still get it and read its history.
	Closed bool
}

func (*GroupEvent) event() {}

// GroupChange is the kind of a GroupEvent.
type GroupChange uint8

// The changes. The list may grow.
const (
	// GroupCreated: Members are the first members, the owner included.
	GroupCreated GroupChange = iota + 1
	// MembersAdded: Members were added. One who joined by invitation is also By.
	MembersAdded
	// MembersRemoved: Members were removed, and have no Role. One who left is also By.
	MembersRemoved
	// RolesChanged: Members have new roles.
	RolesChanged
	// GroupUpdated: the settings changed.
	GroupUpdated
	// GroupDeleted: the group no longer exists, or is Closed.
	GroupDeleted
)

// String is the change's name in the protocol.
func (c GroupChange) String() string {
	names := [...]string{"unknown", "created", "added", "removed", "roleChanged", "updated", "deleted"}
	if int(c) >= len(names) {
		return names[0]
	}
	return names[c]
}

func groupEventOf(e *clientpb.GroupEvent) *GroupEvent {
	out := &GroupEvent{Seq: e.GetSeq(), Group: e.GetGroup(), Order: e.GetOrder(), Time: Time(e.GetTime()), By: e.GetBy(), Channel: e.GetChannel()}
	switch c := e.GetChange().(type) {
	case *clientpb.GroupEvent_Created_:
		out.Change, out.Settings, out.Members = GroupCreated, settingsOf(c.Created), membersOf(c.Created.GetMembers())
		out.Data, out.PastVisible = Data(c.Created.GetDataJson()), c.Created.GetPastVisible()
	case *clientpb.GroupEvent_Added_:
		out.Change = MembersAdded
		for _, user := range c.Added.GetUsers() {
			out.Members = append(out.Members, Member{User: user, Role: roleOf(c.Added.GetRoles()[user])})
		}
	case *clientpb.GroupEvent_Removed_:
		out.Change = MembersRemoved
		for _, user := range c.Removed.GetUsers() {
			out.Members = append(out.Members, Member{User: user})
		}
	case *clientpb.GroupEvent_RoleChanged_:
		out.Change, out.Members = RolesChanged, membersOf(c.RoleChanged.GetMembers())
	case *clientpb.GroupEvent_Updated_:
		out.Change, out.Settings, out.Data = GroupUpdated, settingsOf(c.Updated), Data(c.Updated.GetDataJson())
		out.PastVisible = c.Updated.GetPastVisible()
	case *clientpb.GroupEvent_Deleted_:
		out.Change, out.Closed = GroupDeleted, e.GetClosed()
	}
	return out
}

// settingsFrame is what the created and updated changes have in common.
type settingsFrame interface {
	GetName() string
	GetDescription() string
	GetIcon() string
	GetWhoMaySend() clientpb.Who
	GetWhoMayAdd() clientpb.Who
}

func settingsOf(s settingsFrame) GroupSettings {
	return GroupSettings{
		Name: s.GetName(), Description: s.GetDescription(), Icon: s.GetIcon(),
		WhoMaySend: Permission(s.GetWhoMaySend().String()), WhoMayAdd: Permission(s.GetWhoMayAdd().String()),
	}
}

func membersOf(list []*clientpb.GroupMember) []Member {
	var members []Member
	for _, m := range list {
		members = append(members, Member{User: m.GetUser(), Role: roleOf(m.GetRole())})
	}
	return members
}

func roleOf(r clientpb.Role) Role {
	if r == clientpb.Role_ROLE_UNSPECIFIED {
		return RoleMember
	}
	return Role(r.String())
}
