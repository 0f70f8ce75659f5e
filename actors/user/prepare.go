package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/table"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Prepare implements actor.Core. Before an activation's first step it may run off the loop, so it
// reads ahead for the inputs that are frequent or need many rows. No step depends on that.
func (u *State) Prepare(in actor.Input, rows actor.Rows) error {
	if !u.stepped {
		u.rows.Store = rows
		if !u.summary.isPassedBy(in) {
			u.summary.read()
		}
		u.readAhead(in)
		u.quota.loadDroppable()
		for _, d := range u.devices.list {
			if d.push != nil {
				u.push.eachOwed(d, func(_ alert, it *item) { u.readPeer(it.peer) })
			}
		}
		for _, id := range u.inbox.due(in) {
			u.readPeer(id)
		}
		u.rows.Store = nil
	}
	return u.rows.Err
}

func (u *State) readAhead(in actor.Input) {
	u.eachPeerOf(in, func(peer string, conversation bool) {
		if conversation {
			u.convs.get(peer)
		}
		u.readPeerRows(peer)
	})
	if m := sendOf(in); m != nil {
		u.convs.ofSender(m)
	}
	switch m := in.(type) {
	case actor.Tick:
		for _, it := range u.index.items {
			if disappearingOf(u).ended(&it, m) && it.needsConv() {
				u.readPeer(it.peer)
			}
		}
		if u.devices.absent(m.Expiry) != nil {
			u.readForUnlink(false)
		}
	case *nodepb.Attach:
		keysOf(u).Outdated(m.GetOrigin().GetDevice())
	case *nodepb.Ask:
		u.readForRequest(m)
	}
}

func (u *State) readForRequest(ask *nodepb.Ask) {
	switch b := ask.GetBody().(type) {
	case *nodepb.Ask_GetKeys:
		keysOf(u).ReadAhead(b.GetKeys)
	case *nodepb.Ask_ReadStatuses:
		if len(u.account.GetStatuses()) > 0 {
			u.readPeerRows(ask.GetAsker())
		}
		statusesOf(u).ReadAhead(ask)
	case *nodepb.Ask_ReserveGroup:
		u.readPeerRows(ask.GetAsker())
		membershipsOf(u).readAhead()
	case *nodepb.Ask_GetName:
		if b.GetName.GetGroups() {
			membershipsOf(u).readAhead()
		}
	case *nodepb.Ask_LinkDevice:
		if b.LinkDevice.GetReplaceOldest() {
			u.readForUnlink(false)
		} else {
			u.convs.loadFor(u.index.items)
		}
	case *nodepb.Ask_UnlinkDevice, *nodepb.Ask_SetPassword:
		u.readForUnlink(false)
	case *nodepb.Ask_DeleteAccount, *nodepb.Ask_ManageUser:
		u.readForUnlink(true)
		if ask.GetDeleteAccount() != nil || ask.GetManageUser().GetDelete() {
			u.joinedAhead = relationsOf(u).readJoined("")
		}
	}
}

// readPeer reads what a message from a user or a group needs.
func (u *State) readPeer(peer string) {
	u.convs.get(peer)
	u.readPeerRows(peer)
}

// readPeerRows is readPeer without the conversation.
func (u *State) readPeerRows(peer string) {
	u.eachUnknownRow(peer, func(k table.Key) { u.rows.Get(k.Kind, k.Key) })
}

// readForUnlink reads what unlinking a device needs, or deleting the whole account.
func (u *State) readForUnlink(account bool) {
	for _, tb := range u.kind.tables {
		if tb.Kind == table.Memberships {
			membershipsOf(u).readAhead()
		} else if account || tb.PerDevice {
			u.rows.All(tb.Kind)
		}
	}
	eachSender(u.index.items, u.readPeer)
}
