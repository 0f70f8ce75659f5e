package user

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// muteRow has peerKey as its key, and a MuteRow as its value.
const muteRow mailbox.Kind = 'l'

// conversationFeature is the conversation list and its mutes. The list is derived from the rows
// that messages write anyway (conversations_read.go). This file adds what those lack: the
// orders that are never unread, and the time of the user's own last message.
func conversationFeature() userFeature {
	return userFeature{
		tables: []tableSpec{{kind: muteRow, inUse: (*storepb.AccountRow).GetHasMutes}},
		handlers: []handler{{
			body: (*nodepb.Ask_ListConversations)(nil), level: feature.Jobs,
			run: func(t *stepper, ask *nodepb.Ask) {
				t.effect(actor.ReadRows{Query: listQuery{request: ask.GetRequest(), owner: t.owner(), after: ask.GetListConversations().GetAfter()}})
			},
		}, {
			body: (*nodepb.Ask_SetMute)(nil), level: feature.Jobs, run: (*stepper).setMute,
		}},
	}
}

// peerKey sorts like the keys of a conversation's other rows.
func peerKey(peer string) string { return string(mailbox.Peer(peer)) }

func isControl(m *storepb.Message) bool { return m.GetKind() == uint32(clientpb.Kind_CONTROL) }

// mute returns a conversation's row, which may have run out, or nil.
func (s *State) mute(peer string) *storepb.MuteRow {
	if !s.account.GetHasMutes() {
		return nil
	}
	if _, ok := s.row(muteRow, peerKey(peer)); !ok {
		return nil
	}
	return decodeRow[storepb.MuteRow](s, muteRow, peerKey(peer))
}

func (s *State) muted(peer string, now uint64) bool { return inForce(s.mute(peer), now) }

func inForce(m *storepb.MuteRow, now uint64) bool {
	return m != nil && (m.GetUntil() == 0 || m.GetUntil() > now)
}

func (t *stepper) setMute(ask *nodepb.Ask) {
	m := ask.GetSetMute()
	peer := m.GetPeer()
	switch was := t.mute(peer); {
	case !m.GetMuted():
		if was != nil {
			t.deleteRow(muteRow, peerKey(peer))
		}
	case m.GetUntil() != 0 && m.GetUntil() <= t.ctx.Now:
		t.fail(ask, fault.New(fault.InvalidArgument, "", "until: must be in the future"))
		return
	case group.IsGroup(peer) && t.membership(peer) == nil:
		t.fail(ask, fault.New(fault.PermissionDenied, "", "conversation: you are not a member"))
		return
	case was == nil && !t.makeSpaceForMute():
		t.fail(ask, fault.New(fault.FailedPrecondition, "", "conversation: you have reached the limit of %d muted conversations", limits.Mutes))
		return
	default:
		t.setRow(muteRow, peerKey(peer), &storepb.MuteRow{Until: m.GetUntil(), Generation: m.GetGeneration()})
		if !t.account.GetHasMutes() {
			t.account.HasMutes = true
			t.putAccount()
		}
	}
	t.done(ask)
}

// makeSpaceForMute deletes, at the limit, the mutes that have run out and those of groups that
// the user has left. It reports whether another mute fits.
func (t *stepper) makeSpaceForMute() bool {
	if t.rowCount(muteRow) >= limits.Mutes {
		for _, key := range t.rowKeys(muteRow) {
			if peer := key[1:]; !t.muted(peer, t.ctx.Now) || group.IsGroup(peer) && t.membership(peer) == nil {
				t.deleteRow(muteRow, key)
			}
		}
	}
	return t.rowCount(muteRow) < limits.Mutes
}

// uncount records that the newest order of a conversation is never unread. The caller writes
// the watermark.
func (t *stepper) uncount(c *conv, order uint64) {
	if t.ctx.Level < feature.Jobs {
		return
	}
	if len(c.uncounted) == limits.UncountedRanges { // orders that were read must not move up among the unread
		c.uncounted = ranges.Within(c.uncounted, c.read+1, order)
	}
	c.uncounted = ranges.AppendCounted(c.uncounted, order, limits.UncountedRanges)
}

// uncountEntry is uncount for an entry of a group's log. Counting begins anew after the event
// that adds the user.
func (t *stepper) uncountEntry(c *conv, e *storepb.Entry) {
	event := e.GetGroupEvent()
	adds := event.GetChange() == storepb.GroupEvent_CREATED || event.GetChange() == storepb.GroupEvent_ADDED
	if adds && slices.ContainsFunc(event.GetMembers(), func(m *storepb.GroupMember) bool { return m.GetUser() == t.id }) {
		c.uncounted = nil
	} else {
		t.uncount(c, e.GetSeq())
	}
}

// forgetRead drops the uncounted orders that were read. The last range stays, because it
// tells which message gives the conversation its time.
func (c *conv) forgetRead() {
	if i := slices.IndexFunc(c.uncounted, func(r *storepb.Range) bool { return r.GetLast() > c.read }); i >= 0 {
		c.uncounted = c.uncounted[i:]
	} else if len(c.uncounted) > 1 {
		c.uncounted = c.uncounted[len(c.uncounted)-1:]
	}
}

// uncountFormer runs before a message is accepted. If it is the peer's first to this owner of
// the name, the earlier ones were for a former owner.
func (t *stepper) uncountFormer(c *conv) {
	if start := t.account.GetStartTime(); start != 0 && c.lastOrder > 0 && t.ctx.Level >= feature.Jobs && c.sender.LastTime() <= start {
		c.uncounted = []*storepb.Range{{First: 1, Last: c.lastOrder}}
		t.progress(nil, nil, c.peer)
	}
}

// The least times between two SentNotices to one sender; see listAccepted.
const (
	noticeEveryOnline = time.Minute
	noticeEveryRun    = time.Second
)

// listAccepted puts an accepted message on the conversation lists of both users.
//
// A send does not pass through its sender's actor. That actor learns the time from the copy, if
// there is one, and from receipts. So a connected recipient sends a SentNotice only now and
// then, in case it never acks. Another recipient sends one for each message that can change the
// order of the sender's list.
func (t *stepper) listAccepted(c *conv, m *nodepb.Send, msg *storepb.Message, copied, discarded bool) {
	if t.ctx.Level < feature.Jobs {
		return
	}
	if isControl(msg) {
		if !discarded {
			t.uncount(c, msg.GetOrder())
			t.progress(nil, nil, c.peer)
		}
		return
	}
	var every time.Duration
	if t.online() && !discarded {
		every = noticeEveryOnline
	} else if m.GetPrevious() != 0 && m.GetPrevious()+1 == m.GetNumber() && m.GetAfter() <= c.sentAt {
		every = noticeEveryRun // the session has sent and received nothing else since its last message
	}
	c.sentAt = msg.GetTime()
	if copied || c.peer == t.id || t.ctx.Now < c.noticedAt+millis(every) && every != 0 {
		return
	}
	c.noticedAt = t.ctx.Now
	t.relay(&storepb.Step{To: c.peer, Body: &storepb.Step_SentNotice{
		SentNotice: &storepb.SentNotice{Peer: t.id, Time: msg.GetTime(), ToGeneration: m.GetOrigin().GetGeneration()},
	}})
}

// listSent records the time of the user's own message from a SentNotice or a copy. Both come in
// the order of their times, so the row is written without reading it.
func (t *stepper) listSent(m *storepb.Step) {
	var peer string
	var at uint64
	switch n, c := m.GetSentNotice(), m.GetCopy(); {
	case n != nil && n.GetToGeneration() == t.account.GetGeneration():
		peer, at, t.out.Lazy = n.GetPeer(), n.GetTime(), true
	case c != nil && t.ctx.Level >= feature.Jobs && !isControl(c) && !t.sentByFormerOwner(c):
		peer, at = c.GetPeer(), c.GetTime()
	default:
		return
	}
	t.put(mailbox.Sent, mailbox.Peer(peer), &storepb.SentRow{Time: at, Account: t.account.GetCreated()})
}
