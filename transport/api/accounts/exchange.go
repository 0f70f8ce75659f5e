package accounts

import (
	"errors"
	"net/http"
	"regexp"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/auth/exchange"
)

// The most bytes of an authorization code and of a redirect URI.
const (
	codeMax        = 8 << 10
	redirectURIMax = 2 << 10
)

// codeVerifier is the syntax of RFC 7636, section 4.1. Without PKCE, anyone who has seen a code
// could redeem it here with the client's secret.
var codeVerifier = regexp.MustCompile(`^[A-Za-z0-9._~-]{43,128}$`)

// redeemCode: POST /v1/issuer/tokens.
func (a *API) redeemCode(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	// limitAddress would exempt the holder of an issuer token, and no user's limit applies here.
	if ok, wait := a.Addresses.Allow(auth.Client(c.From)); !ok {
		return rest.Reply{}, c.Throttle(wait, "too many attempts from this address")
	}
	code, f := readCode(c)
	if f != nil {
		return rest.Reply{}, f
	}
	issuer := a.Exchange()
	if issuer == nil {
		return rest.Reply{}, fault.New(fault.NotFound, "", "this node serves no web app that logs in at an identity provider")
	}

	tokens, err := issuer.Redeem(c.R.Context(), code)
	if err != nil {
		return rest.Reply{}, exchangeFault(c, err)
	}
	return rest.Object(http.StatusOK, struct {
		ID     string `json:"idToken"`
		Access string `json:"accessToken,omitempty"`
	}{tokens.ID, tokens.Access})
}

func readCode(c *rest.Call) (code exchange.Code, f *nodepb.Fault) {
	f = c.Read(rest.Fields{"code": &code.Code, "codeVerifier": &code.Verifier, "redirectUri": &code.RedirectURI})
	switch {
	case f != nil:
	case code.Code == "":
		f = rest.Invalid("code", "must be given")
	case code.RedirectURI == "":
		f = rest.Invalid("redirectUri", "must be given")
	case !codeVerifier.MatchString(code.Verifier):
		f = rest.Invalid("codeVerifier", "must be a PKCE verifier: 43 to 128 letters, digits or any of -._~")
	case len(code.Code) > codeMax:
		f = rest.AtMost("code", code.Code, codeMax)
	default:
		f = rest.AtMost("redirectUri", code.RedirectURI, redirectURIMax)
	}
	return code, f
}

// exchangeFault explains a failed exchange, and logs those that the operator must repair.
func exchangeFault(c *rest.Call, err error) *nodepb.Fault {
	switch {
	case errors.Is(err, exchange.ErrCode):
		return fault.New(fault.PermissionDenied, "", "%v", err)
	case errors.Is(err, exchange.ErrBusy):
		return fault.New(fault.Unavailable, "", "%v", err)
	case errors.Is(err, exchange.ErrClient):
		c.Log.Warn("the identity provider refused the web app's login", "err", err)
		return fault.New(fault.PermissionDenied, "", "%v", err)
	}
	if c.R.Context().Err() == nil {
		c.Log.Warn("the web app's login could not be completed at the identity provider", "err", err)
	}
	return fault.New(fault.Unavailable, "", "the identity provider gave no usable response; the node's log has the cause")
}
