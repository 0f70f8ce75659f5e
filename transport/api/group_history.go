package api

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// groupHistory: GET /v1/groups/{group}/messages.
func groupHistory(g *groupCall) (reply, *nodepb.Fault) {
	history := &nodepb.GroupHistory{Limit: listDefault}
	if f := readQuery(g.r.URL, parameters{
		"after": numberParameter(&history.After, "an order"),
		"limit": limitParameter(&history.Limit, limits.PageEntries),
	}); f != nil {
		return reply{}, f
	}
	answer, f := askGroup(g, reads, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_History{History: history}})
	if f != nil {
		return reply{}, f
	}
	p, f := encodePage(g.call, history.GetAfter(), answer)
	return p.reply(), f
}

// groupReceipts: GET /v1/groups/{group}/receipts.
func groupReceipts(g *groupCall) (reply, *nodepb.Fault) {
	get := &nodepb.GetReceipts{}
	if f := readQuery(g.r.URL, parameters{"order": numberParameter(&get.Order, "an order")}); f != nil {
		return reply{}, f
	}
	if get.GetOrder() == 0 {
		return reply{}, invalid("order", "must be the order of one of your messages")
	}
	answer, f := askGroup(g, reads, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Receipts{Receipts: get}})
	if f != nil {
		return reply{}, f
	}
	lists := answer.GetGroupReceipts()
	if lists == nil {
		return reply{}, g.unexpected(reads)
	}
	return object(http.StatusOK, struct {
		Delivered []string `json:"delivered"`
		Read      []string `json:"read"`
	}{append([]string{}, lists.GetDelivered()...), append([]string{}, lists.GetRead()...)}) // [] instead of null
}
