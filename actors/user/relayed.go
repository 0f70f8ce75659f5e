package user

import (
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// takeRelayed applies a step from another actor.
func (u *State) takeRelayed(m *storepb.Step) {
	question, asksStatus := m.StatusNote()
	switch {
	case asksStatus:
		membershipsOf(u).answerStatus(question.From, question.Account)
	case m.DeviceChange() != nil:
		u.answers.groupConfirmed(m.DeviceChange())
	case m.GetGroupEncrypted() != "":
		membershipsOf(u).becameEncrypted(m.GetGroupEncrypted())
	case m.GetChannelChange() != nil:
		membershipsOf(u).changeChannel(m.GetChannelChange())
	case m.GetMembershipChange() != nil:
		membershipsOf(u).change(m.GetMembershipChange())
	case m.GetCreateAccount() != nil:
		namesOf(u).createReserved(m.GetCreateAccount())
	case m.GetNameStatus() != nil:
		namesOf(u).takeStatus(m.GetNameStatus())
	case m.GetPushClaim() != nil:
		pushTargetsOf(u).lose(m.GetPushClaim())
	case m.GetClearedInGroup() != nil:
		u.convs.takeCleared(m)
	case m.RemovalCopy() != nil:
		removalsOf(u).takeCopy(m)
	case m.IsCopyBarrier():
		u.done(&nodepb.Ask{Request: m.GetRequest()})
	case u.exists():
		u.takeForMailbox(m)
	}
}

// takeForMailbox applies the steps that only an existing account takes.
func (u *State) takeForMailbox(m *storepb.Step) {
	u.convs.listSent(m)
	switch b := m.GetBody().(type) {
	case *storepb.Step_Copy:
		u.takeCopy(m)
	case *storepb.Step_DropOlderChanges:
		olderChanges{u}.removeCopies(b.DropOlderChanges)
	case *storepb.Step_FormerNotice:
		removalsOf(u).takeFormer(b.FormerNotice)
	case *storepb.Step_Watermark:
		u.takeWatermark(b.Watermark)
	}
}

// takeCopy takes the user's own message, which its recipient has accepted, for the chat's timer,
// the history and the user's other devices.
func (u *State) takeCopy(m *storepb.Step) {
	msg := m.MessageCopy()
	byFormerOwner := u.sentByFormerOwner(msg)
	timersOf(u).redate(msg)
	if timersOf(u).note(msg, byFormerOwner) {
		lateTimersOf(u).takeCopy(msg)
	}
	historyOf(u).takeCopy(m)
	if byFormerOwner || len(u.devices.others(msg.GetDevice())) == 0 {
		return
	}

	u.renewLateCopy(m)
	u.index.nextTimeSeen(msg.GetTime())
	e := &storepb.Entry{Skip: msg.GetDevice(), Expires: m.GetExpires(), OwnTtl: m.GetOwnTtl(), Body: &storepb.Entry_Message{Message: msg}}
	u.index.append(disappearingOf(u).mark(e, m.GetTargetTime()), 0, nil)
}

// renewLateCopy renews the files of a sent message whose copy arrives late. The recipient has renewed the files too,
// but a reprieve can keep the copy for longer than that renewal lasts.
func (u *State) renewLateCopy(m *storepb.Step) {
	msg := m.MessageCopy()
	isLate := u.ctx.Now > msg.GetTime()>>16+millis(limits.LateCopy) // saves the read of the reprieve
	if isLate && !m.GetOwnTtl() && u.reprieved() {
		send := &nodepb.Send{Kind: msg.GetKind(), Payload: msg.GetPayload(), Media: msg.GetMedia()}
		u.out.Effects = append(u.out.Effects, history.RenewFiles(&u.ctx, u.id, send)...)
	}
}

// takeWatermark turns a peer's progress with the user's messages into a receipt.
func (u *State) takeWatermark(w *storepb.Watermark) {
	u.out.Lazy, u.out.Receipt = true, true
	if u.inManyGroups() {
		return // no device would ack it
	}
	if w.GetToGeneration() != u.account.GetGeneration() {
		// A group knows its members by account, and names no generation.
		fromOwnGroup := u.convs.get(w.GetPeer()).group != nil && membershipsOf(u).has(w.GetPeer())
		if !fromOwnGroup {
			return // it is for a former owner's messages
		}
	}
	if u.neverLinked() {
		return // receipts never expire, so those of a bot would pile up
	}

	c := u.convs.get(w.GetPeer())
	r := receipt{delivered: w.GetDelivered(), read: w.GetRead(), undelivered: w.GetUndelivered(), time: w.GetTime()}
	r.silent = w.GetSilent() != 0 && max(r.delivered, r.read) <= w.GetSilent()
	if c.group != nil && w.GetSince() > c.theirs.delivered {
		// The group has forgotten which receipts it owed when the user left.
		forgotten := &storepb.Range{First: c.theirs.delivered + 1, Last: w.GetSince()}
		r.undelivered = ranges.Union(r.undelivered, []*storepb.Range{forgotten})
	}
	u.convs.receive(c, c.peer, r, 0)
}
