package rest

import (
	"errors"
	"net/http"
	"strings"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/auth"
)

// Authenticated requires a valid token and applies the device's rate limit. The user's
// actor checks that the device is still linked.
func Authenticated(h Handler) Handler { return AuthenticatedAt(1, h) }

// ChangeWeight is the cost, in the device's rate limit, of changing a profile, a block or a
// group, of unlinking a device, or of getting a token. These are rare, and each is written or signed.
// Linking and password changes are limited by the password check.
const ChangeWeight = 8

// PageWeight is the cost, in the device's rate limit, of a long list or a page of a log.
const PageWeight = 4

// AuthenticatedChange is Authenticated with ChangeWeight.
func AuthenticatedChange(h Handler) Handler { return AuthenticatedAt(ChangeWeight, h) }

// AuthenticatedAt is Authenticated with any weight.
func AuthenticatedAt(weight int, h Handler) Handler {
	return checked(func(c *Call) *nodepb.Fault { return c.Authenticate(weight) }, checked((*Call).refuseIgnored, h))
}

// checked runs h for the calls that pass the check.
func checked(check func(*Call) *nodepb.Fault, h Handler) Handler {
	return func(c *Call) (Reply, *nodepb.Fault) {
		if f := check(c); f != nil {
			return Reply{}, f
		}
		return h(c)
	}
}

// Authenticate makes the device of a valid token the caller, and charges it the weight.
func (c *Call) Authenticate(weight int) *nodepb.Fault {
	token, f := Bearer(c.R)
	if f != nil {
		return f
	}
	if _, isKey := ident.APIKeyID(token); isKey {
		return fault.New(fault.Unauthenticated, "", "Authorization: this call needs a device's token; an API key is valid only for the calls under %s", ServerPath)
	}
	claims, err := c.server.cfg.Tokens.Verify(token)
	if err != nil {
		return TokenFault("Authorization", err)
	}
	c.Caller, c.LinkedAt = Caller{User: claims.User, Device: claims.Device}, claims.Linked
	c.Until, c.Weight = claims.Expires, weight
	return c.LimitDevice(weight)
}

// Bearer returns the token in the Authorization header.
func Bearer(r *http.Request) (string, *nodepb.Fault) {
	values := r.Header.Values("Authorization")
	if len(values) == 0 {
		return "", fault.New(fault.Unauthenticated, "", "Authorization: a bearer token is needed")
	}
	scheme, token, _ := strings.Cut(values[0], " ")
	token = strings.TrimSpace(token)
	if len(values) > 1 || !strings.EqualFold(scheme, "Bearer") || token == "" {
		return "", fault.New(fault.Unauthenticated, "", `Authorization: must be "Bearer" and a token`)
	}
	return token, nil
}

// TokenFault is why a token is not accepted.
func TokenFault(field string, err error) *nodepb.Fault {
	switch {
	case errors.Is(err, auth.ErrTokenExpired):
		return fault.New(fault.Unauthenticated, fault.ReasonTokenExpired, "%s: %v", field, err)
	case errors.Is(err, auth.ErrNoDevice):
		return fault.New(fault.Unauthenticated, fault.ReasonNoDevice, "%s: %v", field, err)
	case errors.Is(err, auth.ErrUndecided):
		return fault.New(fault.Unavailable, "", "%s: the keys for verifying tokens are not loaded yet; try again", field)
	default:
		return fault.New(fault.Unauthenticated, "", "%s: %v", field, err)
	}
}
