package group

import (
	"slices"

	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A closed group is an abandoned group (abandoned.go) that keeps its settings, and whose last members keep
// their rows as readers. Readers are not in the roster, so every other rule takes them for former members.

// closeGroup ends the group for writing, and frees its members' places.
func closeGroup(t *step, me *storepb.GroupMemberRow) (*nodepb.Answer, *nodepb.Fault) {
	if why := whyNotClosable(t); why != "" {
		return nil, fault.New(fault.FailedPrecondition, "", "group: %s", why)
	}
	t.row.Closed = true
	t.delete("", keepHistory)
	return closedView(t, me), nil
}

func whyNotClosable(t *step) string {
	switch {
	case t.channel != nil:
		return "a channel cannot be closed; delete it instead"
	case t.row.GetEncryptedAt() != 0:
		return "an encrypted group cannot be closed, because its members could no longer exchange keys or delete messages; delete it instead"
	case !t.output.Ctx.History.On():
		return "a closed group is read from the history, and this server keeps none; its operator can turn on the history setting"
	}
	return ""
}

// reader returns the row of an account that was a member when the group was closed, or nil.
func (g *group) reader(user string, account uint64) *storepb.GroupMemberRow {
	if m := g.readers.Member(user); m != nil && m.GetMember().GetAccount() == account {
		return m
	}
	return nil
}

// removeReader revokes a reader's access to the history, and does nothing if m is nil. The
// group's log is closed, so no event is written, and a removed owner gets no successor.
func removeReader(t *step, m *storepb.GroupMemberRow) {
	if i := slices.Index(t.readers, m); i >= 0 {
		t.readers = slices.Delete(t.readers, i, i+1)
		t.output.Put(core.MemberRow, m.GetMember().GetUser(), nil)
	}
}

// closedRequest takes the requests that only a closed group has among the abandoned ones. Without an answer
// or a fault, the answer comes later.
func closedRequest(t *step, ask *nodepb.Ask) (*nodepb.Answer, *nodepb.Fault) {
	if m := ask.GetUsesMedia(); m != nil {
		return t.usesMedia(m.GetId())
	}
	me := t.asker(ask)
	if me == nil {
		return nil, notMember("group")
	}

	switch b := ask.GetGroup().GetBody().(type) {
	case *nodepb.GroupRequest_Create, *nodepb.GroupRequest_Get, *nodepb.GroupRequest_Close:
		return closedView(t, me), nil
	case *nodepb.GroupRequest_ListMembers:
		return t.listMembers(t.readers, b.ListMembers), nil
	case *nodepb.GroupRequest_ReadHistory, *nodepb.GroupRequest_ReadLatest, *nodepb.GroupRequest_ClearHistory:
		return t.past().request(me, ask)
	case *nodepb.GroupRequest_RemoveMember:
		// Nobody can join a closed group, so a ban does not need to be stored.
		if roleOf(me) == roleServer {
			removeReader(t, t.readers.Member(b.RemoveMember.GetUser()))
			return done(), nil
		}
	}
	return nil, fault.New(fault.FailedPrecondition, fault.ReasonGroupClosed,
		"group: is closed; you can only get the group, its members and its history")
}

func closedView(t *step, me *storepb.GroupMemberRow) *nodepb.Answer {
	answer := t.view(me)
	v := answer.GetGroup()
	v.Closed, v.MemberCount = true, uint32(len(t.readers))
	v.Order = t.row.GetRemains().GetLast() - 1 // the closing event; see deletedRow
	return answer
}

// endClosed makes a closed group a deleted one once its history is gone.
func endClosed(t *step) {
	if !t.row.GetClosed() || t.abandoned() {
		return
	}
	t.deleteRows(t.readers)
	t.readers = nil
	t.row = bareRow(t.row, t.row.GetRewrites(), t.row.GetRemains())
	t.output.Put(core.GroupRow, "", t.row)
}
