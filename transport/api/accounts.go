package api

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/auth/webhook"
)

func (a *API) accountRoutes() routes {
	return routes{
		"POST /v1/users":              a.register,
		"DELETE /v1/users/{id}":       a.authenticated(a.deleteAccount),
		"PUT /v1/users/{id}/password": a.authenticated(a.setPassword),
	}
}

// limitAddress and limitUser apply the rate limits for logins and registrations.
func (a *API) limitAddress(c *call) *nodepb.Fault {
	if ok, wait := a.addresses.Allow(auth.Client(c.from)); !a.allowed(c, ok || a.hasProof(c), wait) {
		return limited(wait, "too many attempts from this address")
	}
	return nil
}

// hasProof reports whether a request has a valid token of the external issuer. Such a login
// guesses nothing and hashes nothing, so only its user's rate applies.
func (a *API) hasProof(c *call) bool {
	token, f := bearer(c.r)
	if f != nil || !a.cfg.Tokens.External() {
		return false
	}
	_, err := a.cfg.Tokens.Prove(token)
	return err == nil
}

func (a *API) limitUser(user string) *nodepb.Fault {
	if ok, wait := a.users.Allow(ident.FoldUser(user)); !ok { // all spellings share one limit
		return limited(wait, "too many attempts for this user")
	}
	return nil
}

// register: POST /v1/users.
func (a *API) register(c *call) (reply, *nodepb.Fault) {
	switch c.mode = a.live.Load().Mode; {
	case a.cfg.Tokens.External():
		return reply{}, issuerOnly("registration is off")
	case c.mode == Pending:
		return reply{}, fault.New(fault.Unavailable, "", "this node has not yet heard from its cluster who may register; try again")
	case c.mode == Closed:
		return reply{}, fault.New(fault.PermissionDenied, fault.ReasonClosed, "registration is closed")
	}
	if f := a.limitAddress(c); f != nil {
		return reply{}, f
	}
	var user, name, password, invite, proof string
	if f := c.read(fields{"user": &user, "name": &name, "password": &password, "invite": &invite, "proof": &proof}); f != nil {
		return reply{}, f
	}
	if err := ident.CheckNewUser(user); err != nil {
		return reply{}, invalid("user", err.Error())
	}
	if f := atMost("name", name, limits.Name); f != nil {
		return reply{}, f
	}
	if f := newPassword("password", password); f != nil {
		return reply{}, f
	}
	if f := atMost("proof", proof, limits.Proof); f != nil {
		return reply{}, f
	}
	if f := a.limitUser(user); f != nil {
		return reply{}, f
	}
	// The invitation and the webhook come before the costly hash, and before the
	// client can learn that a name is taken. A taken name spends no invitation.
	if f := a.invited(c, a.checkInvite, invite, user); f != nil {
		return reply{}, f
	}
	if f := a.approved(c, webhook.Registration{User: user, Name: name, Proof: proof, Address: c.address()}); f != nil {
		return reply{}, f
	}
	hash, f := a.hash(c, password)
	if f != nil {
		return reply{}, f
	}
	q, f := a.cfg.Directory.Registration(c.context(), user, name, hash)
	if f != nil {
		return reply{}, f
	}
	if f := a.invited(c, a.redeemInvite, invite, user); f != nil {
		return reply{}, f
	}
	if _, f := a.confirm(c, q); f != nil {
		return reply{}, f
	}
	return object(http.StatusCreated, struct {
		User string `json:"user"`
	}{user})
}

// checkInvite checks that the invitation is valid and the name is free.
func (a *API) checkInvite(c *call, code, user string) (*nodepb.Fault, error) {
	if err := a.cfg.Invites.Check(c.context(), code, user); err != nil {
		return nil, err
	}
	taken, f := a.taken(c, user)
	if taken {
		f = fault.NameTaken()
	}
	return f, nil
}

// taken reports whether a user exists, in any case.
func (a *API) taken(c *call, user string) (bool, *nodepb.Fault) {
	_, exists, f := a.credentials(c, user)
	if exists || f != nil {
		return exists, f
	}
	twins, f := a.cfg.Directory.Twins(c.context(), user)
	return len(twins) > 0, f
}

// findAccount returns the account that a login means, and its password hash. The exact id
// comes first, so that twins from before feature level Accounts keep working. The hash is
// empty if there is no account, or if several differ from the id only in case.
func (a *API) findAccount(c *call, typed string) (user, hash string, f *nodepb.Fault) {
	hash, exists, f := a.credentials(c, typed)
	if exists || f != nil {
		return typed, hash, f
	}
	twins, f := a.cfg.Directory.Twins(c.context(), typed)
	if len(twins) != 1 {
		return typed, "", f
	}
	hash, _, f = a.credentials(c, twins[0])
	return twins[0], hash, f
}

// credentials returns a user's password hash, and whether the user exists.
func (a *API) credentials(c *call, user string) (string, bool, *nodepb.Fault) {
	answer, f := a.ask(c, reads, &nodepb.Ask{User: user, Body: &nodepb.Ask_GetCredentials{GetCredentials: &nodepb.GetCredentials{}}})
	if f.GetCode() == string(fault.NotFound) {
		return "", false, nil
	}
	return answer.GetCredentials().GetPassword(), f == nil, f
}

func (a *API) redeemInvite(c *call, code, user string) (*nodepb.Fault, error) {
	return nil, a.cfg.Invites.Redeem(c.context(), code, user)
}

// invited runs one step of the invitation check, if registration needs invitations.
func (a *API) invited(c *call, step func(c *call, code, user string) (*nodepb.Fault, error), code, user string) *nodepb.Fault {
	if c.mode != Invite {
		return nil
	}
	refused := fault.New(fault.PermissionDenied, fault.ReasonInvite, "invite: a valid invitation is needed")
	if code == "" {
		return refused
	}
	f, err := step(c, code, user)
	switch {
	case errors.Is(err, ErrInvite):
		return refused
	case err != nil:
		a.cfg.Log.Warn("invitation could not be redeemed", "err", err)
		return fault.New(fault.Unavailable, fault.ReasonOutcomeUnknown, "the invitation could not be checked; repeat the same request")
	}
	return f
}

// newPassword validates a password that is to be set.
func newPassword(field, password string) *nodepb.Fault {
	if len(password) < limits.PasswordMin || len(password) > limits.PasswordMax {
		return invalid(field, fmt.Sprintf("must be %d to %d bytes", limits.PasswordMin, limits.PasswordMax))
	}
	return nil
}

// hash makes the PHC string of a password that is to be set.
func (a *API) hash(c *call, password string) (string, *nodepb.Fault) {
	ctx, cancel := c.preparationContext()
	defer cancel()
	hash, err := a.cfg.Passwords.Hash(ctx, c.from, password)
	if err != nil {
		return "", a.passwordFault(c, err)
	}
	return hash, nil
}

// passwordFault explains why a password was not checked. Nothing has changed.
func (a *API) passwordFault(c *call, err error) *nodepb.Fault {
	switch {
	case errors.Is(err, auth.ErrClientBusy):
		return limited(time.Second, err.Error())
	case errors.Is(err, auth.ErrHash):
		a.cfg.Log.Error("a stored password hash is damaged", "route", c.r.Pattern)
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
func (a *API) verify(c *call, user, password string) (account, hash string, f *nodepb.Fault) {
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
	account, hash, f = a.findAccount(c, user)
	if f != nil {
		return "", "", f
	}
	ctx, cancel := c.preparationContext()
	defer cancel()
	right, err := a.cfg.Passwords.Verify(ctx, c.from, hash, password)
	if err != nil {
		return "", "", a.passwordFault(c, err)
	}
	if !right {
		return "", "", loginFailed()
	}
	return account, hash, nil
}

// reverify checks the password of a caller who has a valid token. A wrong password is not
// reported as unauthenticated, because clients would then discard the token.
func (a *API) reverify(c *call, field, password string) (string, *nodepb.Fault) {
	if f := a.limitAddress(c); f != nil {
		return "", f
	}
	if password == "" {
		return "", invalid(field, "must be given")
	}
	if _, f := a.linked(c); f != nil {
		return "", f
	}
	_, hash, f := a.verify(c, c.caller.user, password)
	if f.GetCode() == string(fault.Unauthenticated) {
		f = fault.New(fault.PermissionDenied, fault.ReasonWrongPassword, "%s: not right", field)
	}
	return hash, f
}

// setPassword: PUT /v1/users/{id}/password.
func (a *API) setPassword(c *call) (reply, *nodepb.Fault) {
	if f := c.requireSelf(); f != nil {
		return reply{}, f
	}
	if a.cfg.Tokens.External() {
		return reply{}, issuerOnly("passwords are off")
	}
	var old, replacement string
	var logoutOthers bool
	if f := c.read(fields{"old": &old, "new": &replacement, "logoutOthers": &logoutOthers}); f != nil {
		return reply{}, f
	}
	if f := a.requireOption("logoutOthers", logoutOthers); f != nil {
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
	return a.confirm(c, q)
}

// deleteAccount: DELETE /v1/users/{id}, with the password once more, or a token
// of the external issuer.
func (a *API) deleteAccount(c *call) (reply, *nodepb.Fault) {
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
	case a.cfg.Tokens.External():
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
	return a.confirm(c, q)
}
