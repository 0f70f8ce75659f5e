package api

import (
	"context"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// serverPath begins the routes of the server API, which an application's backend calls with an
// API key. They share the devices' handlers: call.caller is device 0 of the user whom the
// backend acts for, or empty if it acts for none.
const serverPath = "/v1/server"

// APIKeys checks the keys of the server API.
type APIKeys interface {
	// Check reports whether a key is valid. An error means that this node cannot tell.
	Check(ctx context.Context, key string) (bool, error)
}

// withAPIKey makes each of the routes require an API key, and returns them.
func withAPIKey(all routes) routes {
	for pattern, h := range all {
		all[pattern] = checked((*call).authenticateServer, h)
	}
	return all
}

// authenticateServer requires a valid API key and applies its rate limit.
func (c *call) authenticateServer() *nodepb.Fault {
	if c.Level() == feature.Base && c.server.cfg.Tokens.Ready() != nil {
		return fault.New(fault.Unavailable, "", "this node is waiting to join its cluster")
	}
	if f := c.Level().Require(feature.Jobs, "the server API"); f != nil {
		return f
	}
	key, f := bearer(c.r)
	if f != nil {
		return f
	}
	id, ok := ident.APIKeyID(key)
	if !ok || c.server.cfg.APIKeys == nil {
		return fault.New(fault.Unauthenticated, "", "Authorization: calls under %s need an API key, from `rookery ctl api-key create`", serverPath)
	}
	ctx, cancel := c.preparationContext()
	defer cancel()
	switch valid, err := c.server.cfg.APIKeys.Check(ctx, key); {
	case err != nil:
		return fault.New(fault.Unavailable, "", "the API key cannot be checked: this node does not reach a majority of the cluster; try again")
	case !valid:
		return fault.New(fault.Unauthenticated, "", "Authorization: the API key is unknown or revoked")
	}
	c.apiKey = id
	if f := c.chargeServer(1); f != nil {
		return f
	}
	c.weight = 1
	return nil
}

// byBackend reports whether the call is one of the server API.
func (c *call) byBackend() bool { return c.apiKey != "" }

// actAs makes the user that a field names the caller.
func (c *call) actAs(field, user string) *nodepb.Fault {
	if user == "" {
		return invalid(field, "must be given")
	}
	if err := ident.CheckUser(user); err != nil {
		return invalid(field, err.Error())
	}
	c.caller, c.callerField = caller{user: user}, field
	return nil
}

// aboutCaller rewords a refusal by the caller's own actor for a backend, to which a 401 would
// mean that its key is wrong.
func (c *call) aboutCaller(f *nodepb.Fault) *nodepb.Fault {
	switch {
	case !c.byBackend():
	case f.GetReason() == fault.ReasonBanned:
		return fault.New(fault.PermissionDenied, fault.ReasonBanned, "%s: the user is banned", c.callerField)
	case hasCode(f, fault.Unauthenticated):
		return fault.New(fault.Unavailable, "", "%s: the account has just changed; try again", c.callerField)
	case hasCode(f, fault.NotFound):
		return noSuchUser(c.callerField)
	}
	return f
}

func noSuchUser(field string) *nodepb.Fault {
	return fault.New(fault.NotFound, "", "%s: there is no such user", field)
}
