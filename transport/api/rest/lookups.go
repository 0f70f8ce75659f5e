package rest

import (
	"github.com/rookery-im/rookery/internal/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// ChargeLookup counts distinct ids towards the caller's daily limit of lookups: all of them, or none.
func (c *Call) ChargeLookup(users []string) *nodepb.Fault {
	m := &nodepb.ChargeLookup{Ids: uint32(len(users))}
	if c.Level() >= feature.Recovery {
		m.Users = users
	}
	q := c.OwnRequest()
	q.Body = &nodepb.Ask_ChargeLookup{ChargeLookup: m}
	_, f := c.Confirm(q)
	return f
}
