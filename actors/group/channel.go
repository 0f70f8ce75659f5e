package group

import (
	"cmp"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/channel"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// This file has the group's side of a channel: its rules for requests, and the changes that also
// concern invitations, bans, the history or webhooks.

// useChannel makes the group a channel. Its row must be set.
func (g *group) useChannel() {
	g.channel = channel.New(g.row, &g.log, &g.kept)
	g.roster, g.publisher = g.channel, g.channel
}

// usersOf names the users whose rows a step may look at. Some names may be empty.
func (g *group) usersOf(in actor.Input) []string {
	switch m := in.(type) {
	case *nodepb.Send:
		return []string{m.GetOrigin().GetUser()}
	case *nodepb.ReadChannel:
		return []string{m.GetOrigin().GetUser()}
	case actor.Relayed:
		return []string{m.Step.GetAccountDeleted().GetUser(), m.Step.GetDevicesChanged().GetUser()}
	case *nodepb.Ask:
		r := m.GetGroup()
		users := []string{
			m.GetAsker(), m.GetSend().GetOrigin().GetUser(), r.GetSetMember().GetUser(),
			g.invites[string(r.GetJoin().GetHash())].GetBy(),
		}
		if r.GetPreview() != nil {
			users = append(users, g.invites[string(r.GetPreview().GetHash())].GetBy())
		}
		for _, other := range r.GetAddMembers().GetMembers() {
			users = append(users, other.GetUser())
		}
		if r.GetRemoveMember() != nil {
			users = append(users, r.GetRemoveMember().GetUser())
		}
		if r.GetCreateInvite() != nil && len(g.invites) >= limits.GroupInvites {
			for _, invite := range g.invites {
				users = append(users, invite.GetBy())
			}
		}
		return users
	}
	return nil
}

// outboxFull refuses a change of a channel's members while they cannot be told of it.
func (t *step) outboxFull() *nodepb.Fault {
	if t.output.Ctx.OutboxFull {
		return fault.New(fault.Unavailable, "", "the channel's shard is waiting for another shard; try again")
	}
	return nil
}

// readChannel checks that a session may read the channel, which then gives it a page.
func (t *step) readChannel(m *nodepb.ReadChannel) {
	var f *nodepb.Fault
	switch me := t.memberOf(m.GetOrigin().GetUser(), m.GetAccount()); {
	case !t.exists():
		f = fault.New(fault.NotFound, "", "subscribe.group: there is no such channel")
	case me == nil:
		f = notMember("subscribe.group")
	case t.channel == nil:
		f = fault.New(fault.InvalidArgument, "",
			"subscribe.group: it is not a channel; the messages of a group arrive without a subscription")
	default:
		f = t.channel.Read(&t.output, m, me)
	}
	if f != nil {
		t.output.Effect(actor.ToConn{Conn: m.GetOrigin().GetConn(), Msg: &nodepb.ChannelPage{Tag: m.GetTag(), Fault: f}})
	}
}

// refuseInChannel applies the rules that only a channel has to a member's request.
func (t *step) refuseInChannel(me *storepb.GroupMemberRow, r *nodepb.GroupRequest) *nodepb.Fault {
	isAdmin := roleOf(me) >= roleAdmin
	switch {
	case r.GetListMembers() != nil && !isAdmin:
		return denied("group: only admins may list the members of a channel")
	case r.GetReceipts() != nil:
		return fault.New(fault.NotFound, "", "group: a channel has no receipts")
	case r.GetUpdate() != nil && isAdmin && letsEveryoneSend(r.GetUpdate()):
		return fault.New(fault.FailedPrecondition, "", "whoMaySend: must be ADMINS in a channel")
	case r.GetRemoveMember() != nil:
		return cmp.Or(t.refuseLastAdminsRemoval(me, r.GetRemoveMember()), t.outboxFull())
	case r.GetSetMember() != nil:
		return cmp.Or(t.refuseSetSubscriber(me, r.GetSetMember()), t.outboxFull())
	}
	return nil
}

func letsEveryoneSend(m *nodepb.UpdateGroup) bool {
	return m.WhoMaySend != nil && m.GetWhoMaySend() != storepb.GroupSettings_ADMINS
}

// refuseLastAdminsRemoval keeps a request from deleting the channel by removing an owner without a successor.
func (t *step) refuseLastAdminsRemoval(me *storepb.GroupMemberRow, m *nodepb.RemoveMember) *nodepb.Fault {
	removesOwner := roleOf(me) >= roleOwner && roleOf(t.named(m.GetUser())) == roleOwner
	if removesOwner && len(t.row.GetAdmins()) == 0 && t.size() > 1 {
		return fault.New(fault.FailedPrecondition, "",
			"user: the channel needs an owner; appoint an admin first, or delete the channel")
	}
	return nil
}

func (t *step) refuseSetSubscriber(me *storepb.GroupMemberRow, m *nodepb.SetMember) *nodepb.Fault {
	appoints := m.GetRole() != roleMember

	// A subscriber must not learn from the answer whether another user is a member.
	subscriberSetsOther := roleOf(me) < roleAdmin && m.GetUser() != me.GetMember().GetUser()
	if subscriberSetsOther && (appoints || !may(me, t.row.GetSettings().GetWhoMayAdd())) {
		return denied("group: only admins may add members or change roles")
	}

	addsAdmin := appoints && roleOf(t.named(m.GetUser())) == roleMember
	if addsAdmin && len(t.row.GetAdmins()) >= limits.ChannelAdmins {
		return fault.New(fault.FailedPrecondition, "", "role: a channel can have at most %d admins", limits.ChannelAdmins)
	}
	return nil
}

// leaveChannel removes a member. If that is the owner, an admin takes
// over. Without one the channel is deleted, because a subscriber must not inherit it.
func (t *step) leaveChannel(m *storepb.GroupMemberRow, by string, ifLast ending) {
	o, who := &t.output, m.GetMember()
	if who.GetRole() == roleOwner {
		if len(t.row.GetAdmins()) == 0 {
			t.deleteChannel(by, ifLast)
			return
		}
		t.rolesChanged("", t.inherit(t.successor()))
	}

	t.channel.Unsubscribe(o, who.GetUser())
	t.dropInvitesOf(who.GetUser())

	t.channel.TellLeaver(o, by, m)
	t.raiseChannelChange(by, storepb.GroupEvent_REMOVED, who)
	t.channel.AnnounceLeaver(o, who.GetUser())
}

// deleteChannel ends the channel at once. Later ticks remove its members and the content of its log.
func (t *step) deleteChannel(by string, how ending) {
	t.raiseChannelChange(by, storepb.GroupEvent_DELETED)
	t.dropAllInvites()
	bans{t}.clear()
	t.past().end(how)
	if how == eraseHistory {
		t.output.Effect(actor.EraseEvents(t.id, nil))
	}
	t.channel.DismissFollowers(&t.output) // before deletedRow appends to the log

	t.row = deletedRow(t)
	t.output.Put(core.GroupRow, "", t.row)
	t.channel.BeginErasing(t.row)
}
