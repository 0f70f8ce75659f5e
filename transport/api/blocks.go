package api

import nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"

func (a *API) blockRoutes() routes {
	return routes{
		"PUT /v1/users/{id}/blocks/{user}":    a.authenticatedChange(a.setBlock(true)),
		"DELETE /v1/users/{id}/blocks/{user}": a.authenticatedChange(a.setBlock(false)),
	}
}

func (a *API) setBlock(blocked bool) handler {
	return func(c *call) (reply, *nodepb.Fault) {
		if f := c.requireSelf(); f != nil {
			return reply{}, f
		}
		user, f := c.pathUser("user")
		if f != nil {
			return reply{}, f
		}
		m := &nodepb.SetBlock{User: user, Blocked: blocked}
		if blocked {
			if m.Generation, f = a.cfg.Directory.Generation(c.context(), user); f != nil {
				return reply{}, f
			}
		}
		q := c.ownRequest()
		q.Body = &nodepb.Ask_SetBlock{SetBlock: m}
		return a.confirm(c, q)
	}
}
