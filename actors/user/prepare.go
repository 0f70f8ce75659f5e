package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Prepare implements actor.Core. Before an activation's first step it may run off the loop, so it
// reads ahead for the inputs that are frequent or need many rows. No step depends on that.
func (u *State) Prepare(in actor.Input, rows actor.Rows) error {
	if !u.stepped {
		u.rows.store = rows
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
		u.rows.store = nil
	}
	return u.rows.err
}

func (u *State) readAhead(in actor.Input) {
	switch m := in.(type) {
	case *nodepb.Send:
		u.readPeer(m.GetOrigin().GetUser())
	case *nodepb.Read:
		u.readPeer(m.GetPeer())
	case *nodepb.Ack:
		u.readAcked(m.GetOrigin().GetDevice(), m.GetSeq())
	case *nodepb.Attach:
		u.readAcked(m.GetOrigin().GetDevice(), m.GetAcked())
	case *nodepb.Detach:
		u.readAcked(m.GetOrigin().GetDevice(), m.GetAcked())
	case *nodepb.Watch:
		u.readPeer(m.GetOrigin().GetUser())
	case *nodepb.Typing:
		u.readPeerRows(m.GetOrigin().GetUser())
	case *nodepb.Signal:
		u.readPeerRows(m.GetOrigin().GetUser())
	case group.Typing:
		membershipsOf(u).has(m.Group)
		u.ignores(m.Typing.GetUser())
	case group.Push:
		u.readPeer(m.Group)
		if u.push.hasTargets() {
			for _, e := range m.Entries {
				u.ignores(e.GetMessage().GetFrom())
			}
		}
	case actor.Tick:
		for _, it := range u.index.items {
			if it.expires != 0 && it.expires <= m.Expiry && it.needsConv() {
				u.readPeer(it.peer)
			}
		}
		if u.devices.absent(m.Expiry) != nil {
			u.readForUnlink(false)
		}
	case actor.Relayed:
		if w := m.Step.GetWatermark(); w != nil {
			u.readPeer(w.GetPeer())
		}
	case *nodepb.Ask:
		u.readForRequest(m)
	}
}

func (u *State) readForRequest(ask *nodepb.Ask) {
	switch b := ask.GetBody().(type) {
	case *nodepb.Ask_Send:
		u.readAhead(b.Send)
	case *nodepb.Ask_Read:
		u.readAhead(b.Read)
	case *nodepb.Ask_AckUpTo:
		u.readAcked(ask.GetDevice(), b.AckUpTo.GetSeq())
	case *nodepb.Ask_GetPush:
		u.readPeer(b.GetPush.GetJob().GetConversation())
	case *nodepb.Ask_GetProfile:
		u.readPeer(ask.GetAsker())
	case *nodepb.Ask_GetKeys:
		keyDirectoryOf(u).readAhead(b.GetKeys)
	case *nodepb.Ask_ReadStatuses:
		statusesOf(u).readAhead(ask)
	case *nodepb.Ask_ReserveGroup:
		u.readPeerRows(ask.GetAsker())
		u.rows.all(membershipRow)
	case *nodepb.Ask_LinkDevice:
		if b.LinkDevice.GetReplaceOldest() {
			u.readForUnlink(false)
		} else if b.LinkDevice.GetBacklog() {
			u.convs.loadFor(u.index.items)
		}
	case *nodepb.Ask_UnlinkDevice, *nodepb.Ask_SetPassword:
		u.readForUnlink(false)
	case *nodepb.Ask_DeleteAccount, *nodepb.Ask_ManageUser:
		u.readForUnlink(true)
	}
}

// readPeer reads what a message from a user or a group needs.
func (u *State) readPeer(peer string) {
	u.convs.get(peer)
	u.readPeerRows(peer)
}

// readPeerRows is readPeer without the conversation.
func (u *State) readPeerRows(peer string) {
	if group.IsGroup(peer) {
		membershipsOf(u).has(peer)
	} else {
		u.ignores(peer)
		contactsOf(u).has(peer)
	}
	convListOf(u).mute(peer)
}

func (u *State) readAcked(device uint32, seq uint64) {
	if d := u.devices.get(device); d != nil && seq > d.cursor {
		u.readSenders(u.index.items[u.index.after(d.cursor):u.index.after(seq)])
	}
}

func (u *State) readSenders(items []item) {
	for _, it := range items {
		if it.needsConv() {
			u.readPeer(it.peer)
		}
	}
}

// readForUnlink reads what unlinking a device needs, or deleting the whole account.
func (u *State) readForUnlink(account bool) {
	for _, tb := range u.kind.tables {
		if account || tb.perDevice || tb.kind == membershipRow {
			u.rows.all(tb.kind)
		}
	}
	u.readSenders(u.index.items)
}
