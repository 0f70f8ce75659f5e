package api

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func blockRoutes() routes {
	return routes{
		"GET /v1/users/{id}/blocks":           authenticated(listBlocks),
		"PUT /v1/users/{id}/blocks/{user}":    authenticatedChange(setBlock(true)),
		"DELETE /v1/users/{id}/blocks/{user}": authenticatedChange(setBlock(false)),
	}
}

func setBlock(blocked bool) handler {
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
			if m.Generation, f = c.Directory.Generation(c.context(), user); f != nil {
				return reply{}, f
			}
		}
		q := c.ownRequest()
		q.Body = &nodepb.Ask_SetBlock{SetBlock: m}
		return c.confirm(q)
	}
}

// listBlocks: GET /v1/users/{id}/blocks. It leaves out blocked accounts that were deleted,
// because their blocks do not apply to the next owner of the name.
func listBlocks(c *call) (reply, *nodepb.Fault) {
	if f := c.requireSelf(); f != nil {
		return reply{}, f
	}
	if f := c.Level().Require(feature.Accounts, "the list of blocked users"); f != nil {
		return reply{}, f
	}
	after, limit, f := userPageQuery(c)
	if f != nil {
		return reply{}, f
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_ListBlocks{ListBlocks: &nodepb.ListBlocks{After: after, Limit: limit}}
	page, f := askFor(c, reads, q, (*nodepb.Answer).GetBlockList)
	if f != nil {
		return reply{}, f
	}
	users, next, f := withoutDeleted(c, after, page.GetBlocks())
	if f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, struct {
		Users []string `json:"users"`
		Next  string   `json:"next"`
		End   bool     `json:"end"`
	}{users, next, page.GetEnd()})
}
