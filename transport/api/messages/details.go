package messages

import (
	"encoding/json"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/moderation/rules"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// details are what a line of the conversation list shows of its user or group.
type details struct {
	Name    string          `json:"name,omitempty"`
	Picture string          `json:"picture,omitempty"`
	Data    json.RawMessage `json:"data,omitempty"`
}

// receiptJSON is an object of its own, because an item's readUpTo says how far the caller has read.
type receiptJSON struct {
	DeliveredUpTo uint64      `json:"deliveredUpTo,string"`
	ReadUpTo      uint64      `json:"readUpTo,string"`
	Undelivered   []rangeJSON `json:"undelivered,omitempty"`
}

type rangeJSON struct {
	First uint64 `json:"first,string"`
	Last  uint64 `json:"last,string"`
}

func receiptOf(r *storepb.Receipt) *receiptJSON {
	if r == nil {
		return nil
	}
	out := &receiptJSON{DeliveredUpTo: r.GetDelivered(), ReadUpTo: r.GetRead()}
	for _, u := range r.GetUndelivered() {
		out.Undelivered = append(out.Undelivered, rangeJSON{u.GetFirst(), u.GetLast()})
	}
	return out
}

// fillDetails gives the items of a page their details. It leaves out those of a user or group that
// is gone or quarantined, or that the caller may not see.
func fillDetails(c *rest.Call, callerAccount Account, page []conversationJSON) *nodepb.Fault {
	account, f := callerAccount()
	if f != nil {
		return f
	}
	return c.ForEach(len(page), func(i int) (f *nodepb.Fault) {
		if item := &page[i]; frames.IsGroup(item.peer) {
			item.details, f = groupDetails(c, item.peer, account)
		} else {
			item.details, f = userDetails(c, item.peer)
		}
		if rest.HasCode(f, fault.NotFound, fault.PermissionDenied) {
			return nil
		}
		return fault.UnlessQuarantined(f)
	})
}

func userDetails(c *rest.Call, user string) (details, *nodepb.Fault) {
	if f := c.Check(rules.See, user); f != nil {
		return details{}, f
	}
	q := &nodepb.Ask{User: user, Asker: c.Caller.User, Device: c.Caller.Device, Body: &nodepb.Ask_GetProfile{GetProfile: &nodepb.GetProfile{}}}
	view, f := rest.AskFor(c, rest.Reads, q, (*nodepb.Answer).GetProfile)
	p := view.GetProfile()
	return details{Name: p.GetName(), Picture: p.GetPicture(), Data: json.RawMessage(p.GetData())}, f
}

func groupDetails(c *rest.Call, group string, account uint64) (details, *nodepb.Fault) {
	view, f := viewGroup(c, group, account)
	s := view.GetSettings()
	return details{Name: s.GetName(), Picture: s.GetIcon(), Data: json.RawMessage(s.GetData())}, f
}

func viewGroup(c *rest.Call, group string, account uint64) (*nodepb.GroupView, *nodepb.Fault) {
	q := c.GroupRequest(group, account, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Get{Get: &nodepb.GetGroup{}}})
	return rest.AskFor(c, rest.Reads, q, (*nodepb.Answer).GetGroup)
}
