package group

import (
	"cmp"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// This file decides who may be added to a group or channel.

// setMember adds a user, or changes a member's role. Adding a member again changes nothing.
func (t *step) setMember(me *storepb.GroupMemberRow, m *nodepb.SetMember) (*nodepb.Answer, *nodepb.Fault) {
	if t.includes(m.GetUser(), m.GetAccount()) {
		other := t.named(m.GetUser())
		return done(), t.changeRole(me, other, or(m.Role, roleOf(other)))
	}
	if f := cmp.Or(t.refuseAdder(me, m.GetRole()), t.refuseBanned(me, m.GetUser())); f != nil {
		return nil, f
	}
	return t.admit(me.GetMember().GetUser(), m.GetUser(), m.GetAccount(), m.GetRole())
}

// addMembers adds, with one event, each user whom setMember would add.
func (t *step) addMembers(me *storepb.GroupMemberRow, m *nodepb.AddMembers) (*nodepb.Answer, *nodepb.Fault) {
	if f := t.refuseAdder(me, roleMember); f != nil {
		return nil, f
	}

	var admitted []*storepb.GroupMember
	rest := &nodepb.Admissions{}
	for _, other := range m.GetMembers() {
		user, account := other.GetUser(), other.GetAccount()
		if t.includes(user, account) {
			continue
		}
		switch f := cmp.Or(t.refuseBanned(me, user), t.refuseNewcomer(user, account, len(admitted))); {
		case f != nil:
			rest.Refusals = append(rest.Refusals, &nodepb.Admissions_Refusal{User: user, Fault: f})
		case account == 0:
			rest.NeedsAccount = append(rest.NeedsAccount, user)
		default:
			bans{t}.lift(user)
			admitted = append(admitted, t.newMember(user, account, roleMember))
		}
	}

	if len(admitted) > 0 {
		t.add(me.GetMember().GetUser(), storepb.GroupEvent_ADDED, nil, admitted...)
	}
	return &nodepb.Answer{Body: &nodepb.Answer_Admissions{Admissions: rest}}, nil
}

// admit adds a user who may be added, once its own actor has given its account.
func (t *step) admit(by, user string, account uint64, role storepb.GroupMember_Role) (*nodepb.Answer, *nodepb.Fault) {
	if f := t.refuseNewcomer(user, account, 0); f != nil {
		return nil, f
	}
	if account == 0 {
		return needsAccount(), nil
	}
	bans{t}.lift(user)
	t.add(by, storepb.GroupEvent_ADDED, nil, t.newMember(user, account, role))
	return done(), nil
}

// includes reports whether a user is a member. The account 0 stands for any owner of the name.
func (g *group) includes(user string, account uint64) bool {
	m := g.named(user)
	return m != nil && (account == 0 || account == m.GetMember().GetAccount())
}

// refuseAdder checks that me may add members with a role.
func (g *group) refuseAdder(me *storepb.GroupMemberRow, role storepb.GroupMember_Role) *nodepb.Fault {
	switch {
	case !may(me, g.row.GetSettings().GetWhoMayAdd()):
		return denied("group: only admins may add members")
	case role == roleOwner:
		return fault.New(fault.FailedPrecondition, "", "role: only a member can be made the owner; add the user first")
	case role > roleOf(me):
		return denied("role: only admins may appoint admins")
	}
	return nil
}

func (g *group) refuseBanned(me *storepb.GroupMemberRow, user string) *nodepb.Fault {
	if g.banned[user] && roleOf(me) < roleAdmin {
		return fault.New(fault.PermissionDenied, fault.ReasonBanned, "user: is banned from the group; ask an admin")
	}
	return nil
}

// refuseNewcomer checks that the group can take a user, after the ahead others whom the same step adds.
func (t *step) refuseNewcomer(user string, account uint64, ahead int) *nodepb.Fault {
	switch {
	case t.size()+ahead >= t.capacity():
		return t.memberLimit("group")
	case t.channel != nil && t.output.Ctx.OutboxFull:
		return t.outboxFull()
	case account != 0 && t.named(user) != nil:
		// An account with this name was deleted, and its AccountDeleted is on the way.
		return fault.New(fault.Unavailable, "", "user: the previous owner of the name is being removed; try again")
	}
	return nil
}
