package groups

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/messages"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// groupHistory: GET /v1/groups/{group}/messages.
func groupHistory(g *groupCall) (rest.Reply, *nodepb.Fault) {
	history := &nodepb.GroupHistory{Limit: rest.ListDefault}
	if f := rest.ReadQuery(g.R.URL, rest.Parameters{
		"after": rest.NumberParameter(&history.After, "an order"),
		"limit": rest.LimitParameter(&history.Limit, limits.PageEntries),
	}); f != nil {
		return rest.Reply{}, f
	}
	answer, f := askGroup(g, rest.Reads, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_History{History: history}})
	if messages.ExpiredInTransit(g.Call, answer) {
		answer, f = askGroup(g, rest.Reads, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_History{History: history}})
	}
	if f != nil {
		return rest.Reply{}, f
	}
	p, f := messages.EncodePage(g.Call, history.GetAfter(), answer)
	return p.Reply(), f
}

// groupReceipts: GET /v1/groups/{group}/receipts.
func groupReceipts(g *groupCall) (rest.Reply, *nodepb.Fault) {
	get := &nodepb.GetReceipts{}
	if f := rest.ReadQuery(g.R.URL, rest.Parameters{"order": rest.NumberParameter(&get.Order, "an order")}); f != nil {
		return rest.Reply{}, f
	}
	if get.GetOrder() == 0 {
		return rest.Reply{}, rest.Invalid("order", "must be the order of one of your messages")
	}
	answer, f := askGroup(g, rest.Reads, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Receipts{Receipts: get}})
	if f != nil {
		return rest.Reply{}, f
	}
	lists := answer.GetGroupReceipts()
	if lists == nil {
		return rest.Reply{}, g.Unexpected(rest.Reads)
	}
	return rest.Object(http.StatusOK, struct {
		Delivered []string `json:"delivered"`
		Read      []string `json:"read"`
	}{append([]string{}, lists.GetDelivered()...), append([]string{}, lists.GetRead()...)}) // [] instead of null
}
