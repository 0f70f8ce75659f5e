package frames

import (
	"strings"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// IsGroup reports whether the peer of a conversation is a group.
func IsGroup(peer string) bool { return strings.HasPrefix(peer, ident.GroupPrefix) }

// DirectPeer is [Peer] for a frame that cannot go to a group.
func DirectPeer(c *clientpb.Conversation, path, field string) (string, *nodepb.Fault) {
	peer, f := Peer(c, path, field)
	if IsGroup(peer) {
		return "", fault.New(fault.PermissionDenied, "", "%s%s.group: you are not a member", path, field)
	}
	return peer, f
}

// groupEventFrame leaves out the accounts and shards of members, which are internal.
func groupEventFrame(seq uint64, e *storepb.GroupEvent) (*clientpb.ServerFrame, error) {
	out := &clientpb.GroupEvent{Seq: seq, Group: e.GetGroup(), Order: e.GetOrder(), Time: e.GetTime(), By: e.GetBy(), Channel: e.GetChannel()}
	s := e.GetSettings()
	switch e.GetChange() {
	case storepb.GroupEvent_CREATED:
		out.Change = &clientpb.GroupEvent_Created_{Created: &clientpb.GroupEvent_Created{
			Name: s.GetName(), Description: s.GetDescription(), Icon: s.GetIcon(), DataJson: s.GetData(), PastVisible: s.GetPastVisible(),
			WhoMaySend: Who(s.GetWhoMaySend()), WhoMayAdd: Who(s.GetWhoMayAdd()), Members: Members(e.GetMembers()),
		}}
	case storepb.GroupEvent_ADDED:
		out.Change = &clientpb.GroupEvent_Added_{Added: added(e.GetMembers())}
	case storepb.GroupEvent_REMOVED:
		out.Change = &clientpb.GroupEvent_Removed_{Removed: &clientpb.GroupEvent_Removed{Users: users(e.GetMembers())}}
	case storepb.GroupEvent_ROLE_CHANGED:
		out.Change = &clientpb.GroupEvent_RoleChanged_{RoleChanged: &clientpb.GroupEvent_RoleChanged{Members: Members(e.GetMembers())}}
	case storepb.GroupEvent_UPDATED:
		out.Change = &clientpb.GroupEvent_Updated_{Updated: &clientpb.GroupEvent_Updated{
			Name: s.GetName(), Description: s.GetDescription(), Icon: s.GetIcon(), DataJson: s.GetData(), PastVisible: s.GetPastVisible(),
			WhoMaySend: Who(s.GetWhoMaySend()), WhoMayAdd: Who(s.GetWhoMayAdd()),
		}}
	case storepb.GroupEvent_DELETED:
		out.Change = &clientpb.GroupEvent_Deleted_{Deleted: &clientpb.GroupEvent_Deleted{}}
		out.Closed = e.GetClosed()
	default:
		return nil, ErrUnknownEntry
	}
	return &clientpb.ServerFrame{Body: &clientpb.ServerFrame_GroupEvent{GroupEvent: out}}, nil
}

func added(members []*storepb.GroupMember) *clientpb.GroupEvent_Added {
	out := &clientpb.GroupEvent_Added{Users: users(members), Roles: map[string]clientpb.Role{}}
	for _, m := range members {
		if m.GetRole() != storepb.GroupMember_MEMBER {
			out.Roles[m.GetUser()] = Role(m.GetRole())
		}
	}
	return out
}

func users(members []*storepb.GroupMember) []string {
	out := make([]string, len(members))
	for i, m := range members {
		out[i] = m.GetUser()
	}
	return out
}

// Members returns the members of a group as clients see them.
func Members(members []*storepb.GroupMember) []*clientpb.GroupMember {
	out := make([]*clientpb.GroupMember, len(members))
	for i, m := range members {
		out[i] = &clientpb.GroupMember{User: m.GetUser(), Role: Role(m.GetRole())}
	}
	return out
}

// Role converts a stored role. The client's enum has no meaning at zero, because JSON would
// leave that value out.
func Role(r storepb.GroupMember_Role) clientpb.Role {
	switch r {
	case storepb.GroupMember_OWNER:
		return clientpb.Role_OWNER
	case storepb.GroupMember_ADMIN:
		return clientpb.Role_ADMIN
	default:
		return clientpb.Role_MEMBER
	}
}

// Who converts a stored permission.
func Who(w storepb.GroupSettings_Who) clientpb.Who {
	if w == storepb.GroupSettings_EVERYONE {
		return clientpb.Who_EVERYONE
	}
	return clientpb.Who_ADMINS
}
