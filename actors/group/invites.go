package group

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func (g *group) loadInvites(rows actor.Rows) error {
	return core.Scan(rows, core.InviteRow, nil, nil, func(hash []byte, invite *storepb.GroupInviteRow) error {
		g.invites[string(hash)] = invite
		return nil
	})
}

func (t *step) createInvite(me *storepb.GroupMemberRow, m *nodepb.CreateInvite) (*nodepb.Answer, *nodepb.Fault) {
	if !may(me, t.row.GetSettings().GetWhoMayAdd()) {
		return nil, denied("group: only admins may invite")
	}

	t.dropInvites(func(invite *storepb.GroupInviteRow) bool { return invite.GetExpires() <= t.output.Ctx.Expiry })
	if len(t.invites) >= limits.GroupInvites {
		spare := t.spareInvite(me)
		if spare == nil {
			return nil, fault.New(fault.FailedPrecondition, "",
				"group: has reached the limit of %d invitations, and all were created by admins", limits.GroupInvites)
		}
		t.dropInvites(func(invite *storepb.GroupInviteRow) bool { return invite == spare })
	}

	invite := &storepb.GroupInviteRow{By: me.GetMember().GetUser(), Expires: m.GetExpires()}
	t.invites[string(m.GetHash())] = invite
	t.output.Put(core.InviteRow, string(m.GetHash()), invite)
	return done(), nil
}

// spareInvite chooses the invitation that makes way for a new one: the first to expire of
// the author who has the most, among those of the caller's role or lower. A refusal
// would let one member block all invitations.
func (g *group) spareInvite(me *storepb.GroupMemberRow) (spare *storepb.GroupInviteRow) {
	count := map[string]int{}
	for _, invite := range g.invites {
		count[invite.GetBy()]++
	}
	goesFirst := func(a, b *storepb.GroupInviteRow) bool {
		if count[a.GetBy()] != count[b.GetBy()] {
			return count[a.GetBy()] > count[b.GetBy()]
		}
		return a.GetExpires() < b.GetExpires()
	}

	for _, hash := range slices.Sorted(maps.Keys(g.invites)) {
		invite := g.invites[hash]
		if roleOf(g.author(invite)) <= roleOf(me) && (spare == nil || goesFirst(invite, spare)) {
			spare = invite
		}
	}
	return spare
}

func mayRevoke(me *storepb.GroupMemberRow, invite *storepb.GroupInviteRow) bool {
	return roleOf(me) >= roleAdmin || invite.GetBy() == me.GetMember().GetUser()
}

func (t *step) revokeInvite(me *storepb.GroupMemberRow, hash string) (*nodepb.Answer, *nodepb.Fault) {
	invite := t.invites[hash]
	if invite != nil && !mayRevoke(me, invite) {
		return nil, denied("code: only admins may revoke the invitation of another member")
	}
	t.dropInvites(func(other *storepb.GroupInviteRow) bool { return other == invite })
	return done(), nil
}

// join adds the holder of an invitation, if its author may still add members.
func (t *step) join(user string, account uint64, m *nodepb.JoinGroup) (*nodepb.Answer, *nodepb.Fault) {
	if _, f := (invitations{t}).check(user, m.GetHash()); f != nil {
		return nil, f
	}
	if !m.GetReserved() {
		account = 0
	}
	return t.admit(user, user, account, roleMember)
}

func (t *step) dropInvitesOf(author string) {
	t.dropInvites(func(invite *storepb.GroupInviteRow) bool { return invite.GetBy() == author })
}

func (t *step) dropAllInvites() { t.dropInvites(func(*storepb.GroupInviteRow) bool { return true }) }

func (t *step) dropInvites(match func(*storepb.GroupInviteRow) bool) {
	for _, hash := range slices.Sorted(maps.Keys(t.invites)) {
		if match(t.invites[hash]) {
			delete(t.invites, hash)
			t.output.Put(core.InviteRow, hash, nil)
		}
	}
}

// invitations reads a group's invitations.
type invitations struct{ t *step }

// check returns an invitation if the user may join with it.
func (i invitations) check(user string, hash []byte) (*storepb.GroupInviteRow, *nodepb.Fault) {
	t := i.t
	invite := t.invites[string(hash)]
	current := invite != nil && invite.GetExpires() > t.output.Ctx.Now
	if !current || !may(t.author(invite), t.row.GetSettings().GetWhoMayAdd()) {
		return nil, fault.New(fault.PermissionDenied, fault.ReasonInvite,
			"code: the invitation is unknown, expired or revoked, or its author may no longer add members")
	}
	if t.banned[user] {
		return nil, fault.New(fault.PermissionDenied, fault.ReasonBanned, "group: you are banned from the group")
	}
	return invite, nil
}

// preview describes the group to a member, or to a user who may join.
func (i invitations) preview(user string, member bool, hash []byte) (*nodepb.Answer, *nodepb.Fault) {
	invite, f := i.check(user, hash)
	if f != nil && !member {
		return nil, f
	}
	s := i.t.row.GetSettings()
	return &nodepb.Answer{Body: &nodepb.Answer_Preview{Preview: &nodepb.InvitePreview{
		Name: s.GetName(), Description: s.GetDescription(), Icon: s.GetIcon(),
		Channel: i.t.channel != nil, MemberCount: uint32(i.t.size()), By: invite.GetBy(), Member: member,
	}}}, nil
}

// list returns the unexpired invitations that a member may revoke, by expiry.
func (i invitations) list(me *storepb.GroupMemberRow) *nodepb.Answer {
	var list []*nodepb.InviteList_Invite
	for hash, invite := range i.t.invites {
		if invite.GetExpires() > i.t.output.Ctx.Now && mayRevoke(me, invite) {
			list = append(list, &nodepb.InviteList_Invite{
				Hash: []byte(hash), By: invite.GetBy(), Expires: invite.GetExpires(),
			})
		}
	}
	slices.SortFunc(list, func(a, b *nodepb.InviteList_Invite) int {
		return cmp.Or(cmp.Compare(a.GetExpires(), b.GetExpires()), slices.Compare(a.GetHash(), b.GetHash()))
	})
	return &nodepb.Answer{Body: &nodepb.Answer_Invites{Invites: &nodepb.InviteList{Invites: list}}}
}
