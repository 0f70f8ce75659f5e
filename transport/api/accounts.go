package api

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/auth"
)

// accountsAPI serves the calls that create an account or prove who owns it.
type accountsAPI struct {
	Tokens    *auth.Tokens
	Passwords *auth.Passwords
	Addresses *auth.Limiter[netip.Prefix] // logins, registrations and password checks
	Users     *auth.Limiter[string]       // the same, by user
	Mode      func() Mode                 // who may register now
	Invites   Invites
	Registrar Registrar

	HoldPicture func(c *call, field, picture, holder string) *nodepb.Fault // keeps its media id alive
}

func (a *accountsAPI) accountRoutes() routes {
	return routes{
		"POST /v1/users":              a.register,
		"DELETE /v1/users/{id}":       authenticated(a.deleteAccount),
		"PUT /v1/users/{id}/password": authenticated(a.setPassword),
	}
}

// limitAddress and limitUser apply the rate limits for logins and registrations.
func (a *accountsAPI) limitAddress(c *call) *nodepb.Fault {
	if ok, wait := a.Addresses.Allow(auth.Client(c.from)); !ok && !a.hasProof(c) {
		return c.throttle(wait, "too many attempts from this address")
	}
	return nil
}

// hasProof reports whether a request has a valid token of the external issuer. Such a login
// guesses nothing and hashes nothing, so only its user's rate applies.
func (a *accountsAPI) hasProof(c *call) bool {
	token, f := bearer(c.r)
	if f != nil || !a.Tokens.External() {
		return false
	}
	_, err := a.Tokens.Prove(token)
	return err == nil
}

func (a *accountsAPI) limitUser(user string) *nodepb.Fault {
	if ok, wait := a.Users.Allow(ident.FoldUser(user)); !ok { // all spellings share one limit
		return limited(wait, "too many attempts for this user")
	}
	return nil
}

// findAccount returns the account that a login means, and its password hash. The exact id
// comes first, so that twins from before feature level Accounts keep working. The hash is
// empty if there is no account, or if several differ from the id only in case.
func findAccount(c *call, typed string) (user, hash string, f *nodepb.Fault) {
	hash, exists, f := credentials(c, typed)
	if exists || f != nil {
		return typed, hash, f
	}
	twins, f := c.Directory.Twins(c.context(), typed)
	if len(twins) != 1 {
		return typed, "", f
	}
	hash, _, f = credentials(c, twins[0])
	return twins[0], hash, f
}

// credentials returns a user's password hash, and whether the user exists.
func credentials(c *call, user string) (string, bool, *nodepb.Fault) {
	answer, f := c.ask(reads, &nodepb.Ask{User: user, Body: &nodepb.Ask_GetCredentials{GetCredentials: &nodepb.GetCredentials{}}})
	if f.GetCode() == string(fault.NotFound) {
		return "", false, nil
	}
	return answer.GetCredentials().GetPassword(), f == nil, f
}

// newPassword validates a password that is to be set.
func newPassword(field, password string) *nodepb.Fault {
	if len(password) < limits.PasswordMin || len(password) > limits.PasswordMax {
		return invalid(field, fmt.Sprintf("must be %d to %d bytes", limits.PasswordMin, limits.PasswordMax))
	}
	return nil
}

// hash makes the PHC string of a password that is to be set.
func (a *accountsAPI) hash(c *call, password string) (string, *nodepb.Fault) {
	ctx, cancel := c.preparationContext()
	defer cancel()
	hash, err := a.Passwords.Hash(ctx, c.from, password)
	if err != nil {
		return "", passwordFault(c, err)
	}
	return hash, nil
}

// passwordFault explains why a password was not checked. Nothing has changed.
func passwordFault(c *call, err error) *nodepb.Fault {
	switch {
	case errors.Is(err, auth.ErrClientBusy):
		return limited(time.Second, err.Error())
	case errors.Is(err, auth.ErrHash):
		c.Log.Error("a stored password hash is damaged", "route", c.r.Pattern)
		return fault.New(fault.Internal, "", "the password cannot be checked")
	default:
		return fault.New(fault.Unavailable, "", "too many password checks are waiting")
	}
}

// loginFailed is the only answer to a failed login, whether user or password is wrong.
func loginFailed() *nodepb.Fault {
	return fault.New(fault.Unauthenticated, "", "user or password: not right")
}

// verify checks a login and returns the account and its password hash. An unknown user
// takes as long as a wrong password.
func (a *accountsAPI) verify(c *call, user, password string) (account, hash string, f *nodepb.Fault) {
	if err := ident.CheckUser(user); err != nil {
		return "", "", invalid("user", err.Error())
	}
	if password == "" {
		return "", "", invalid("password", "must be given")
	}
	if f := atMost("password", password, limits.PasswordMax); f != nil {
		return "", "", f
	}
	if f := a.limitUser(user); f != nil {
		return "", "", f
	}
	account, hash, f = findAccount(c, user)
	if f != nil {
		return "", "", f
	}
	ctx, cancel := c.preparationContext()
	defer cancel()
	right, err := a.Passwords.Verify(ctx, c.from, hash, password)
	if err != nil {
		return "", "", passwordFault(c, err)
	}
	if !right {
		return "", "", loginFailed()
	}
	return account, hash, nil
}

// reverify checks the password of a caller who has a valid token. A wrong password is not
// reported as unauthenticated, because clients would then discard the token.
func (a *accountsAPI) reverify(c *call, field, password string) (string, *nodepb.Fault) {
	if f := a.limitAddress(c); f != nil {
		return "", f
	}
	if password == "" {
		return "", invalid(field, "must be given")
	}
	if _, f := c.linked(); f != nil {
		return "", f
	}
	_, hash, f := a.verify(c, c.caller.user, password)
	if f.GetCode() == string(fault.Unauthenticated) {
		f = fault.New(fault.PermissionDenied, fault.ReasonWrongPassword, "%s: not right", field)
	}
	return hash, f
}

// setPassword: PUT /v1/users/{id}/password.
func (a *accountsAPI) setPassword(c *call) (reply, *nodepb.Fault) {
	if f := c.requireSelf(); f != nil {
		return reply{}, f
	}
	if a.Tokens.External() {
		return reply{}, issuerOnly("passwords are off")
	}
	var old, replacement string
	var logoutOthers bool
	if f := c.read(fields{"old": &old, "new": &replacement, "logoutOthers": &logoutOthers}); f != nil {
		return reply{}, f
	}
	if f := requireOption(c, "logoutOthers", logoutOthers); f != nil {
		return reply{}, f
	}
	if f := newPassword("new", replacement); f != nil {
		return reply{}, f
	}
	oldHash, f := a.reverify(c, "old", old)
	if f != nil {
		return reply{}, f
	}
	newHash, f := a.hash(c, replacement)
	if f != nil {
		return reply{}, f
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_SetPassword{SetPassword: &nodepb.SetPassword{Old: oldHash, New: newHash, LogoutOthers: logoutOthers}}
	return c.confirm(q)
}

// deleteAccount: DELETE /v1/users/{id}, with the password once more, or a token
// of the external issuer.
func (a *accountsAPI) deleteAccount(c *call) (reply, *nodepb.Fault) {
	if f := c.requireSelf(); f != nil {
		return reply{}, f
	}
	var password, token string
	if f := c.read(fields{"password": &password, "token": &token}); f != nil {
		return reply{}, f
	}
	if f := atMost("token", token, limits.Token); f != nil {
		return reply{}, f
	}
	var hash string
	var f *nodepb.Fault
	switch {
	case a.Tokens.External():
		hash, f = a.confirmWithIssuer(c, token, password)
	case password == "" && token != "":
		f = fault.New(fault.PermissionDenied, fault.ReasonWrongPassword, "token: this server has no external identity provider")
	default:
		hash, f = a.reverify(c, "password", password)
	}
	if f != nil {
		return reply{}, f
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{Password: hash}}
	return c.confirm(q)
}
