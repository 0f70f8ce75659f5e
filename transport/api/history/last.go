package history

import (
	"slices"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/messages"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// FillLast gives the conversations of a page of the list their last messages. It asks for all at
// once, so a call holds up to limits.PageEntries messages, even if its page then ends early.
func FillLast(c *rest.Call, callerAccount messages.Account, list []*nodepb.ConversationSummary) (f *nodepb.Fault) {
	if !c.History() {
		return nil
	}
	var direct, groups []*nodepb.ConversationSummary
	for _, s := range list {
		if frames.IsGroup(s.GetPeer()) {
			groups = append(groups, s)
		} else {
			direct = append(direct, s)
		}
	}

	var account uint64
	if len(groups) > 0 {
		if account, f = callerAccount(); f != nil {
			return f
		}
	}
	if f := c.Charge(len(groups) / rest.AsksPerToken); f != nil {
		return f
	}

	parts := slices.Collect(slices.Chunk(direct, limits.HistoryLastPart))
	return c.InParallel(len(parts)+len(groups), func(i int) *nodepb.Fault {
		if i < len(parts) {
			return directLast(c, parts[i])
		}
		return groupLast(c, account, groups[i-len(parts)])
	})
}

// directLast sets Last of direct chats. One request is enough unless the messages exceed limits.PageBytes.
func directLast(c *rest.Call, chats []*nodepb.ConversationSummary) *nodepb.Fault {
	peers := make([]string, len(chats))
	for i, s := range chats {
		peers[i] = s.GetPeer()
	}
	for done := 0; done < len(chats); {
		q := c.OwnRequest()
		q.Body = &nodepb.Ask_ReadLatest{ReadLatest: &nodepb.ReadLatest{Conversations: peers[done:]}}
		page, f := rest.AskFor(c, rest.Reads, q, (*nodepb.Answer).GetHistoryPage)
		if f != nil {
			return f
		}
		for _, e := range page.GetEntries() {
			chats[done].Last = e
			done++
		}
	}
	return nil
}

// groupLast sets Last of a group, unless it is quarantined.
func groupLast(c *rest.Call, account uint64, group *nodepb.ConversationSummary) *nodepb.Fault {
	q := c.GroupRequest(group.GetPeer(), account, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ReadLatest{ReadLatest: &nodepb.ReadLatest{}}})
	page, f := rest.AskFor(c, rest.Reads, q, (*nodepb.Answer).GetHistoryPage)
	for _, e := range page.GetEntries() {
		group.Last = e
	}
	if HasLeft(group.GetPeer(), f) {
		return nil
	}
	return fault.UnlessQuarantined(f)
}
