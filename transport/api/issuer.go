package api

import (
	"errors"

	"github.com/rookery-im/rookery/internal/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/auth/webhook"
)

// issuerOnly is the fault for a password call on a server with an external issuer.
func issuerOnly(what string) *nodepb.Fault {
	return fault.New(fault.PermissionDenied, fault.ReasonOutsideIssuer, "%s: this server uses an external identity provider", what)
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

// issuerUser returns the user that the issuer's token in the header identifies. The body
// may repeat the user, and must not have a password.
func (a *API) issuerUser(c *call, user, password string) (string, *nodepb.Fault) {
	if password != "" {
		return "", issuerOnly("password")
	}
	token, f := bearer(c.r)
	if f != nil {
		return "", f
	}
	proven, err := a.cfg.Tokens.Prove(token)
	if err != nil {
		return "", tokenFault("Authorization", err)
	}
	if user != "" && user != proven {
		return "", fault.New(fault.PermissionDenied, "", "user: is not the user of the token")
	}
	return proven, a.limitUser(proven)
}

// issuerLogin identifies the user by the issuer's token, and creates the account if there
// is none. It returns the password hash of an account that predates the issuer.
func (a *API) issuerLogin(c *call, user, password string) (proven, hash string, f *nodepb.Fault) {
	if proven, f = a.issuerUser(c, user, password); f != nil {
		return "", "", f
	}
	for range 2 { // twice, in case another request has just created it
		hash, exists, f := a.credentials(c, proven)
		if f != nil || exists {
			return proven, hash, f
		}
		_, f = a.confirm(c, &nodepb.Ask{User: proven, Body: &nodepb.Ask_Register{Register: &nodepb.Register{}}})
		if f.GetCode() != string(fault.AlreadyExists) {
			return proven, "", f
		}
	}
	return "", "", fault.New(fault.Unavailable, "", "the account is being deleted; try again")
}

// confirmWithIssuer requires an issuer's token in addition to the device token, for
// actions that cannot be undone.
func (a *API) confirmWithIssuer(c *call, token, password string) (string, *nodepb.Fault) {
	if f := a.limitAddress(c); f != nil {
		return "", f
	}
	switch {
	case password != "":
		return "", issuerOnly("password")
	case token == "":
		return "", invalid("token", "must be a token from the identity provider, for this user and without a device")
	}
	if _, f := a.linked(c); f != nil {
		return "", f
	}
	if f := a.limitUser(c.caller.user); f != nil {
		return "", f
	}
	proven, err := a.cfg.Tokens.Prove(token)
	switch {
	case errors.Is(err, auth.ErrUndecided):
		return "", tokenFault("token", err)
	case err != nil:
		return "", fault.New(fault.PermissionDenied, fault.ReasonWrongPassword, "token: %v", err)
	case proven != c.caller.user:
		return "", fault.New(fault.PermissionDenied, fault.ReasonWrongPassword, "token: is another user's")
	}
	hash, _, f := a.credentials(c, proven)
	return hash, f
}

// approved asks the registration webhook, if there is one. The webhook is also asked about
// names that are taken, so that it decides which clients learn of them.
func (a *API) approved(c *call, r webhook.Registration) *nodepb.Fault {
	if c.mode != Webhook {
		return nil
	}
	var f *nodepb.Fault
	if r.Taken, f = a.taken(c, r.User); f != nil {
		return f
	}
	verdict, err := a.cfg.Registrar.Ask(c.context(), r)
	switch {
	case errors.Is(err, webhook.ErrBusy):
		return fault.New(fault.Unavailable, "", "too many registrations at once; try again")
	case err != nil:
		a.cfg.Log.Warn("the registration webhook did not decide", "user", r.User, "err", err)
		return fault.New(fault.Unavailable, "", "the registration service is not answering; try again")
	case !verdict.Allow && verdict.Message != "":
		return fault.New(fault.PermissionDenied, fault.ReasonRefused, "%s", verdict.Message)
	case !verdict.Allow:
		return fault.New(fault.PermissionDenied, fault.ReasonRefused, "the registration was refused")
	case r.Taken:
		return fault.NameTaken()
	}
	return nil
}

// address is the client's address as text, or empty if unknown.
func (c *call) address() string {
	if !c.from.IsValid() {
		return ""
	}
	return c.from.Unmap().String()
}
