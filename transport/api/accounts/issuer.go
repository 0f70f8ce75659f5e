package accounts

import (
	"errors"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
	"github.com/rookery-im/rookery/transport/auth"
)

// issuerOnly is the fault for a password call on a server with an external issuer.
func issuerOnly(what string) *nodepb.Fault {
	return fault.New(fault.PermissionDenied, fault.ReasonOutsideIssuer, "%s: this server uses an external identity provider", what)
}

// issuerUser returns the user that the issuer's token in the header identifies. The body
// may repeat the user, and must not have a password.
func (a *API) issuerUser(c *rest.Call, user, password string) (string, *nodepb.Fault) {
	if password != "" {
		return "", issuerOnly("password")
	}
	token, f := rest.Bearer(c.R)
	if f != nil {
		return "", f
	}
	proven, err := a.Tokens.Prove(token)
	if err != nil {
		return "", rest.TokenFault("Authorization", err)
	}
	if user != "" && user != proven {
		return "", fault.New(fault.PermissionDenied, "", "user: does not match the user in the token")
	}
	return proven, a.limitUser(proven)
}

// issuerLogin identifies the user by the issuer's token, and creates the account if there
// is none. It returns the password hash of an account that predates the issuer.
func (a *API) issuerLogin(c *rest.Call, user, password string) (proven, hash string, f *nodepb.Fault) {
	if proven, f = a.issuerUser(c, user, password); f != nil {
		return "", "", f
	}
	for range 2 { // twice, in case another request has just created it
		hash, exists, f := credentials(c, proven)
		if f != nil || exists {
			return proven, hash, f
		}
		_, f = c.Confirm(&nodepb.Ask{User: proven, Body: &nodepb.Ask_Register{Register: &nodepb.Register{}}})
		if f.GetCode() != string(fault.AlreadyExists) {
			return proven, "", f
		}
	}
	return "", "", fault.New(fault.Unavailable, "", "the account is being deleted; try again")
}

// confirmWithIssuer requires an issuer's token from a recent login in addition to the device
// token, for actions that cannot be undone.
func (a *API) confirmWithIssuer(c *rest.Call, token, password string) (string, *nodepb.Fault) {
	if f := a.limitAddress(c); f != nil {
		return "", f
	}
	switch {
	case password != "":
		return "", issuerOnly("password")
	case token == "":
		return "", rest.Invalid("token", "must be a token from the identity provider, for this user and without a device")
	}
	if _, f := c.Linked(); f != nil {
		return "", f
	}
	if f := a.limitUser(c.Caller.User); f != nil {
		return "", f
	}
	proven, err := a.Tokens.ProveRecent(token)
	switch {
	case errors.Is(err, auth.ErrUndecided):
		return "", rest.TokenFault("token", err)
	case err != nil:
		return "", fault.New(fault.PermissionDenied, fault.ReasonWrongPassword, "token: %v", err)
	case proven != c.Caller.User:
		return "", fault.New(fault.PermissionDenied, fault.ReasonWrongPassword, "token: belongs to another user")
	}
	hash, _, f := credentials(c, proven)
	return hash, f
}
