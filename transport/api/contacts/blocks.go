package contacts

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// BlockRoutes are the calls that block, unblock and list blocked users.
func BlockRoutes() rest.Routes {
	return rest.Routes{
		"GET /v1/users/{id}/blocks":           rest.Authenticated(listBlocks),
		"PUT /v1/users/{id}/blocks/{user}":    rest.AuthenticatedChange(setBlock(true)),
		"DELETE /v1/users/{id}/blocks/{user}": rest.AuthenticatedChange(setBlock(false)),
	}
}

func setBlock(blocked bool) rest.Handler {
	return func(c *rest.Call) (rest.Reply, *nodepb.Fault) {
		if f := c.RequireSelf(); f != nil {
			return rest.Reply{}, f
		}
		user, f := c.PathUser("user")
		if f != nil {
			return rest.Reply{}, f
		}
		m := &nodepb.SetBlock{User: user, Blocked: blocked}
		if blocked {
			if m.Generation, f = c.Directory.Target(c.Context(), "user", user); f != nil {
				return rest.Reply{}, f
			}
		}
		q := c.OwnRequest()
		q.Body = &nodepb.Ask_SetBlock{SetBlock: m}
		return c.Confirm(q)
	}
}

// listBlocks: GET /v1/users/{id}/blocks. It leaves out blocked accounts that were deleted,
// because their blocks do not apply to the next owner of the name.
func listBlocks(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	if f := c.RequireSelf(); f != nil {
		return rest.Reply{}, f
	}
	if f := c.Level().Require(feature.Accounts, "the list of blocked users"); f != nil {
		return rest.Reply{}, f
	}
	after, limit, f := userPageQuery(c)
	if f != nil {
		return rest.Reply{}, f
	}
	q := c.OwnRequest()
	q.Body = &nodepb.Ask_ListBlocks{ListBlocks: &nodepb.ListBlocks{After: after, Limit: limit}}
	page, f := rest.AskFor(c, rest.Reads, q, (*nodepb.Answer).GetBlockList)
	if f != nil {
		return rest.Reply{}, f
	}
	users, next, f := withoutDeleted(c, after, page.GetBlocks())
	if f != nil {
		return rest.Reply{}, f
	}
	return rest.Object(http.StatusOK, struct {
		Users []string `json:"users"`
		Next  string   `json:"next"`
		End   bool     `json:"end"`
	}{users, next, page.GetEnd()})
}
