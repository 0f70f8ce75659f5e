package group

import (
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// roleServer is the role of the server API. It outranks the owner, and is never stored.
const roleServer = roleOwner + 1

// serverMember stands for the server API in a request. It has no name, so its events and
// invitations have no author, and it may read the whole log.
func serverMember() *storepb.GroupMemberRow {
	return &storepb.GroupMemberRow{Member: &storepb.GroupMember{Role: roleServer}, Joined: 1}
}

// asker returns the member or reader who makes a request, or nil.
func (g *group) asker(ask *nodepb.Ask) *storepb.GroupMemberRow {
	if ask.GetServer() && ask.GetAsker() == "" {
		return serverMember()
	}
	if g.row.GetClosed() {
		return g.reader(ask.GetAsker(), ask.GetGroup().GetAccount())
	}
	return g.memberOf(ask.GetAsker(), ask.GetGroup().GetAccount())
}

// author returns the member who made an invitation.
func (g *group) author(invite *storepb.GroupInviteRow) *storepb.GroupMemberRow {
	if invite.GetBy() == "" {
		return serverMember()
	}
	return g.named(invite.GetBy())
}
