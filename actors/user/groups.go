package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// membershipRow has a group's id as its key, and a MembershipRow as its value.
const membershipRow mailbox.Kind = 'g'

// groupFeature keeps the list of a user's groups. The groups themselves decide who is
// a member; the list says where to look for entries, and which groups to leave when the
// account is deleted. group_inbox.go brings their entries into the mailbox.
func groupFeature() userFeature {
	return userFeature{
		tables: []tableSpec{{kind: membershipRow}},
		handlers: []handler{
			{body: (*nodepb.Ask_ReserveGroup)(nil), public: true, level: feature.Groups, run: (*stepper).reserveGroup},
			{body: (*nodepb.Ask_ListGroups)(nil), level: feature.Groups, run: (*stepper).listGroups},
		},
		accountDeleted: func(t *stepper) {
			for _, id := range t.rowKeys(membershipRow) {
				t.leaveGroup(id, t.account.GetCreated())
			}
		},
	}
}

// membership returns the user's row for a group, or nil.
func (s *State) membership(id string) *storepb.MembershipRow {
	value, ok := s.row(membershipRow, id)
	if !ok {
		return nil
	}
	m := &storepb.MembershipRow{}
	err := m.UnmarshalVT(value)
	invariant.Check(err == nil, "user: membership row: %v", err)
	return m
}

// listsGroup reports whether a group is on the list, if only by a reservation.
func (s *State) listsGroup(id string) bool {
	_, ok := s.row(membershipRow, id)
	return ok
}

// isMember reports whether the last that the user has heard of a group is that it joined.
func (s *State) isMember(id string) bool {
	m := s.membership(id)
	return m.GetConfirmed() && m.GetUntil() == 0
}

// reserveGroup lists a group before the user is added to it. So the limit on groups is
// exact, and the group is in the list as soon as the addition is answered.
func (t *stepper) reserveGroup(ask *nodepb.Ask) {
	id := ask.GetReserveGroup().GetGroup()
	switch {
	case !t.exists():
		t.fail(ask, fault.New(fault.NotFound, "", "user: there is no such user"))
		return
	case t.ignores(ask.GetAsker()) && !ask.GetServer():
		t.fail(ask, fault.New(fault.PermissionDenied, "", "user: you cannot add this user; send an invitation instead"))
		return
	}
	m := t.membership(id)
	if m == nil {
		m = &storepb.MembershipRow{}
		if t.rowCount(membershipRow) >= limits.GroupsPerUser {
			t.dropReservations()
		}
		if t.rowCount(membershipRow) >= limits.GroupsPerUser {
			t.fail(ask, fault.New(fault.FailedPrecondition, fault.ReasonGroupLimit, "user: a user can be in at most %d groups", limits.GroupsPerUser))
			return
		}
	}
	m.ReservedUntil = t.ctx.Now + uint64(limits.GroupReservation.Milliseconds())
	t.setRow(membershipRow, id, m)
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Reserved{Reserved: &nodepb.Reserved{Account: t.account.GetCreated()}}})
}

// dropReservations deletes the rows of additions that never happened.
func (t *stepper) dropReservations() {
	for _, id := range t.rowKeys(membershipRow) {
		if m := t.membership(id); !m.GetConfirmed() && m.GetReservedUntil() <= t.ctx.Now {
			t.deleteRow(membershipRow, id)
		}
	}
}

func (t *stepper) listGroups(ask *nodepb.Ask) {
	t.dropReservations()
	ids := slices.DeleteFunc(t.rowKeys(membershipRow), func(id string) bool { return id <= ask.GetListGroups().GetAfter() })
	n := min(len(ids), int(ask.GetListGroups().GetLimit()))
	list := &nodepb.GroupIDs{Groups: ids[:n], End: n == len(ids), Account: t.account.GetCreated()}
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_GroupIds{GroupIds: list}})
}

// changeMembership takes a branch's word that an account joined or left its group.
func (t *stepper) changeMembership(change *storepb.MembershipChange) {
	id := change.GetGroup()
	if !t.exists() || change.GetAccount() != t.account.GetCreated() {
		if change.GetUntil() == 0 { // the account was deleted while it was being added
			t.leaveGroup(id, change.GetAccount())
		}
		return
	}
	m := &storepb.MembershipRow{Confirmed: true, Until: change.GetUntil()}
	if change.GetUntil() != 0 {
		m.ReservedUntil = t.membership(id).GetReservedUntil() // it may be being added again
	}
	t.setRow(membershipRow, id, m)
	t.endMembership(t.conv(id))
}

// endMembership takes a group off the list once the mailbox has the user's removal.
func (t *stepper) endMembership(c *conv) {
	switch m := t.membership(c.peer); {
	case m.GetUntil() == 0 || c.lastOrder < m.GetUntil():
	case m.GetReservedUntil() > t.ctx.Now:
		t.setRow(membershipRow, c.peer, &storepb.MembershipRow{ReservedUntil: m.GetReservedUntil()})
	default:
		t.deleteRow(membershipRow, c.peer)
	}
}

func (t *stepper) leaveGroup(id string, account uint64) {
	t.relay(&storepb.Step{To: id, Body: &storepb.Step_AccountDeleted{AccountDeleted: &storepb.AccountDeleted{User: t.id, Account: account}}})
}

// groupTyping shows another member's typing to the connected devices.
func (t *stepper) groupTyping(m group.Typing) {
	from := &nodepb.Origin{User: m.Typing.GetUser(), Device: m.Typing.GetDevice()}
	if from.GetUser() != t.id && t.isMember(m.Group) {
		t.forwardEphemeral(from, func() actor.Ephemeral {
			return actor.Ephemeral{Msg: &nodepb.Notice{From: from, On: m.Typing.GetOn(), Group: m.Group}}
		})
	}
}
