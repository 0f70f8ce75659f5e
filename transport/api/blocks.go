package api

import (
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func (a *API) blockRoutes() routes {
	return routes{
		"GET /v1/users/{id}/blocks":           a.authenticated(a.listBlocks),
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

// listBlocks: GET /v1/users/{id}/blocks. It leaves out blocked accounts that were deleted,
// because their blocks do not apply to the next owner of the name.
func (a *API) listBlocks(c *call) (reply, *nodepb.Fault) {
	if f := c.requireSelf(); f != nil {
		return reply{}, f
	}
	if f := a.cfg.Level().Require(feature.Accounts, "the list of blocked users"); f != nil {
		return reply{}, f
	}
	list := &nodepb.ListBlocks{Limit: listDefault}
	if f := readQuery(c.r.URL, parameters{
		"after": idParameter(&list.After, ident.CheckUser),
		"limit": limitParameter(&list.Limit, limits.PageEntries),
	}); f != nil {
		return reply{}, f
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_ListBlocks{ListBlocks: list}
	answer, f := a.ask(c, reads, q)
	if f != nil {
		return reply{}, f
	}
	page := answer.GetBlockList()
	if page == nil {
		return reply{}, a.unexpected(c, reads)
	}
	blocks, next := page.GetBlocks(), list.GetAfter()
	if len(blocks) > 0 {
		next = blocks[len(blocks)-1].GetUser()
	}
	users := make([]string, len(blocks))
	if f := a.forEach(c, len(blocks), func(i int) *nodepb.Fault {
		generation, f := a.cfg.Directory.Generation(c.context(), blocks[i].GetUser())
		if generation <= blocks[i].GetGeneration() {
			users[i] = blocks[i].GetUser()
		}
		return f
	}); f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, struct {
		Users []string `json:"users"`
		Next  string   `json:"next"`
		End   bool     `json:"end"`
	}{slices.DeleteFunc(users, func(user string) bool { return user == "" }), next, page.GetEnd()})
}
