package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/auth/webhook"
)

// Mode says who may register.
type Mode string

// The modes of registration.
const (
	Open    Mode = "open"
	Invite  Mode = "invite"
	Closed  Mode = "closed"
	Webhook Mode = "webhook"
)

// Pending is the mode of a node that does not know yet who may register. A node cannot start in it.
const Pending Mode = "pending"

// Invites checks invitations in mode Invite.
type Invites interface {
	// Check says whether Redeem would do, and changes nothing.
	Check(ctx context.Context, code, user string) error
	// Redeem uses the code up for the user. It gives ErrInvite where the code
	// is unknown, spent or expired; redeeming again for the same user is not
	// an error, so that a registration can be repeated.
	Redeem(ctx context.Context, code, user string) error
}

// ErrInvite means that an invitation is unknown, used or expired.
var ErrInvite = errors.New("invitation is not valid")

// Registrar is asked who may register in mode Webhook. webhook.Webhook is one.
type Registrar interface {
	// Ask gives the verdict. The error wraps webhook.ErrUnavailable.
	Ask(ctx context.Context, r webhook.Registration) (webhook.Verdict, error)
}

// register: POST /v1/users.
func (a *accountsAPI) register(c *call) (reply, *nodepb.Fault) {
	mode := a.Mode() // read once, so that all steps follow one mode
	switch {
	case a.Tokens.External():
		return reply{}, issuerOnly("registration is off")
	case mode == Pending:
		return reply{}, fault.New(fault.Unavailable, "", "this node has not yet heard from its cluster who may register; try again")
	case mode == Closed:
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
	if f := invited(c, mode, a.checkInvite, invite, user); f != nil {
		return reply{}, f
	}
	if f := a.approved(c, mode, webhook.Registration{User: user, Name: name, Proof: proof, Address: addressText(c)}); f != nil {
		return reply{}, f
	}
	hash, f := a.hash(c, password)
	if f != nil {
		return reply{}, f
	}
	q, f := c.Directory.Registration(c.context(), user, name, hash)
	if f != nil {
		return reply{}, f
	}
	if f := invited(c, mode, a.redeemInvite, invite, user); f != nil {
		return reply{}, f
	}
	if _, f := c.confirm(q); f != nil {
		return reply{}, f
	}
	return object(http.StatusCreated, struct {
		User string `json:"user"`
	}{user})
}

// invited runs one step of the invitation check, if registration needs invitations.
func invited(c *call, mode Mode, step func(c *call, code, user string) (*nodepb.Fault, error), code, user string) *nodepb.Fault {
	if mode != Invite {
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
		c.Log.Warn("invitation could not be redeemed", "err", err)
		return fault.New(fault.Unavailable, fault.ReasonOutcomeUnknown, "the invitation could not be checked; repeat the same request")
	}
	return f
}

// checkInvite checks that the invitation is valid and the name is free.
func (a *accountsAPI) checkInvite(c *call, code, user string) (*nodepb.Fault, error) {
	if err := a.Invites.Check(c.context(), code, user); err != nil {
		return nil, err
	}
	taken, f := taken(c, user)
	if taken {
		f = fault.NameTaken()
	}
	return f, nil
}

func (a *accountsAPI) redeemInvite(c *call, code, user string) (*nodepb.Fault, error) {
	return nil, a.Invites.Redeem(c.context(), code, user)
}

// taken reports whether a user exists, in any case.
func taken(c *call, user string) (bool, *nodepb.Fault) {
	_, exists, f := credentials(c, user)
	if exists || f != nil {
		return exists, f
	}
	twins, f := c.Directory.Twins(c.context(), user)
	return len(twins) > 0, f
}

// approved asks the registration webhook, if there is one. The webhook is also asked about
// names that are taken, so that it decides which clients learn of them.
func (a *accountsAPI) approved(c *call, mode Mode, r webhook.Registration) *nodepb.Fault {
	if mode != Webhook {
		return nil
	}
	var f *nodepb.Fault
	if r.Taken, f = taken(c, r.User); f != nil {
		return f
	}
	verdict, err := a.Registrar.Ask(c.context(), r)
	switch {
	case errors.Is(err, webhook.ErrBusy):
		return fault.New(fault.Unavailable, "", "too many registrations at once; try again")
	case err != nil:
		c.Log.Warn("the registration webhook did not decide", "user", r.User, "err", err)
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

// addressText is the client's address as text, or empty if unknown.
func addressText(c *call) string {
	if !c.from.IsValid() {
		return ""
	}
	return c.from.Unmap().String()
}
