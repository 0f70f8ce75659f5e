package messages

import (
	"encoding/json"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// dismiss: POST /v1/conversations/{conversation}/dismiss.
func dismiss(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	peer, f := PathPeer(c)
	if f != nil {
		return rest.Reply{}, f
	}
	m := &nodepb.Dismiss{Peer: peer}
	if f := c.Read(rest.Fields{"orders": rest.Array{Most: limits.DismissOrders, Read: func(item json.RawMessage, path string) *nodepb.Fault {
		m.Orders = append(m.Orders, 0)
		return rest.ReadValue(item, &m.Orders[len(m.Orders)-1], path)
	}}}); f != nil {
		return rest.Reply{}, f
	}
	if len(m.GetOrders()) == 0 {
		return rest.Reply{}, rest.Invalid("orders", "must name at least one message")
	}
	q := c.OwnRequest()
	q.Body = &nodepb.Ask_Dismiss{Dismiss: m}
	return c.Confirm(q)
}
