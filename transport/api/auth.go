package api

import (
	"errors"
	"net/http"
	"strings"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/auth"
)

// authenticated requires a valid token and applies the device's rate limit. The user's
// actor checks that the device is still linked.
func authenticated(h handler) handler { return authenticatedAt(1, h) }

// changeWeight is the cost, in the device's rate limit, of changing a profile, a block or a
// group, or of getting a token. These are rare, and each is written or signed. Linking,
// unlinking and password changes are limited by the password check or by the number of devices.
const changeWeight = 8

// pageWeight is the cost, in the device's rate limit, of a long list or a page of a log.
const pageWeight = 4

// authenticatedChange is authenticated with changeWeight.
func authenticatedChange(h handler) handler { return authenticatedAt(changeWeight, h) }

// authenticatedAt is authenticated with any weight.
func authenticatedAt(weight int, h handler) handler {
	return checked(func(c *call) *nodepb.Fault { return c.authenticate(weight) }, h)
}

// fromLevel returns a wrapper that refuses calls below a feature level, while some node may not
// know their requests. The error names what needs the level.
func fromLevel(level feature.Level, what string) func(handler) handler {
	return func(h handler) handler {
		return checked(func(c *call) *nodepb.Fault { return c.Level().Require(level, what) }, h)
	}
}

// checked runs h for the calls that pass the check.
func checked(check func(*call) *nodepb.Fault, h handler) handler {
	return func(c *call) (reply, *nodepb.Fault) {
		if f := check(c); f != nil {
			return reply{}, f
		}
		return h(c)
	}
}

func (c *call) authenticate(weight int) *nodepb.Fault {
	token, f := bearer(c.r)
	if f != nil {
		return f
	}
	if _, isKey := ident.APIKeyID(token); isKey {
		return fault.New(fault.Unauthenticated, "", "Authorization: this call needs a device's token; an API key opens only the calls under %s", serverPath)
	}
	claims, err := c.server.cfg.Tokens.Verify(token)
	if err != nil {
		return tokenFault("Authorization", err)
	}
	c.caller, c.until, c.weight = caller{user: claims.User, device: claims.Device}, claims.Expires, weight
	return c.limitDevice(weight)
}

func bearer(r *http.Request) (string, *nodepb.Fault) {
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

// tokenFault is why a token is not accepted.
func tokenFault(field string, err error) *nodepb.Fault {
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
