package accounts

import (
	"context"
	"errors"
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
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
func (a *API) register(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	mode := a.Mode() // read once, so that all steps use the same mode
	switch {
	case a.Tokens.External():
		return rest.Reply{}, issuerOnly("registration is off")
	case mode == Pending:
		return rest.Reply{}, fault.New(fault.Unavailable, "", "this node has not yet received the registration setting from its cluster; try again")
	case mode == Closed:
		return rest.Reply{}, fault.New(fault.PermissionDenied, fault.ReasonClosed, "registration is closed")
	}
	if f := a.limitAddress(c); f != nil {
		return rest.Reply{}, f
	}
	var user, name, password, invite, proof string
	if f := c.Read(rest.Fields{"user": &user, "name": &name, "password": &password, "invite": &invite, "proof": &proof}); f != nil {
		return rest.Reply{}, f
	}
	if err := ident.CheckNewUser(user); err != nil {
		return rest.Reply{}, rest.Invalid("user", err.Error())
	}
	if f := rest.AtMost("name", name, limits.Name); f != nil {
		return rest.Reply{}, f
	}
	if f := newPassword("password", password); f != nil {
		return rest.Reply{}, f
	}
	if f := rest.AtMost("proof", proof, limits.Proof); f != nil {
		return rest.Reply{}, f
	}
	if f := a.limitUser(user); f != nil {
		return rest.Reply{}, f
	}
	// The invitation and the webhook come before the costly hash, and before the
	// client can learn that a name is taken. A taken name spends no invitation.
	if f := invited(c, mode, a.checkInvite, invite, user); f != nil {
		return rest.Reply{}, f
	}
	if f := a.approved(c, mode, webhook.Registration{User: user, Name: name, Proof: proof, Address: addressText(c)}); f != nil {
		return rest.Reply{}, f
	}
	hash, f := a.hash(c, password)
	if f != nil {
		return rest.Reply{}, f
	}
	q, f := c.Directory.Registration(c.Context(), user, name, hash)
	if f != nil {
		return rest.Reply{}, f
	}
	if f := invited(c, mode, a.redeemInvite, invite, user); f != nil {
		return rest.Reply{}, f
	}
	if _, f := c.Confirm(q); f != nil {
		return rest.Reply{}, f
	}
	return rest.Object(http.StatusCreated, struct {
		User string `json:"user"`
	}{user})
}

// invited runs one step of the invitation check, if registration needs invitations.
func invited(c *rest.Call, mode Mode, step func(c *rest.Call, code, user string) (*nodepb.Fault, error), code, user string) *nodepb.Fault {
	if mode != Invite {
		return nil
	}
	refused := fault.New(fault.PermissionDenied, fault.ReasonInvite, "invite: a valid invitation is needed; the server's operator creates one with `rookery ctl invite`")
	if code == "" {
		return refused
	}
	f, err := step(c, code, user)
	switch {
	case errors.Is(err, ErrInvite):
		return refused
	case err != nil:
		c.Log.Warn("invitation could not be redeemed", "err", err)
		return fault.New(fault.Unavailable, fault.ReasonOutcomeUnknown, "the invitation could not be checked; retry the same request")
	}
	return f
}

// checkInvite checks that the invitation is valid and the name is free.
func (a *API) checkInvite(c *rest.Call, code, user string) (*nodepb.Fault, error) {
	if err := a.Invites.Check(c.Context(), code, user); err != nil {
		return nil, err
	}
	taken, f := taken(c, user)
	if taken {
		f = fault.NameTaken()
	}
	return f, nil
}

func (a *API) redeemInvite(c *rest.Call, code, user string) (*nodepb.Fault, error) {
	return nil, a.Invites.Redeem(c.Context(), code, user)
}

// taken reports whether a user exists, in any case.
func taken(c *rest.Call, user string) (bool, *nodepb.Fault) {
	_, exists, f := credentials(c, user)
	if exists || f != nil {
		return exists, f
	}
	twins, f := c.Directory.Twins(c.Context(), user)
	return len(twins) > 0, f
}

// approved asks the registration webhook, if there is one. The webhook is also asked about
// names that are taken, so that it decides which clients learn of them.
func (a *API) approved(c *rest.Call, mode Mode, r webhook.Registration) *nodepb.Fault {
	if mode != Webhook {
		return nil
	}
	var f *nodepb.Fault
	if r.Taken, f = taken(c, r.User); f != nil {
		return f
	}
	verdict, err := a.Registrar().Ask(c.Context(), r)
	switch {
	case errors.Is(err, webhook.ErrBusy):
		return fault.New(fault.Unavailable, "", "too many registrations at once; try again")
	case err != nil:
		c.Log.Warn("the registration webhook returned no decision", "user", r.User, "err", err)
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
func addressText(c *rest.Call) string {
	if !c.From.IsValid() {
		return ""
	}
	return c.From.Unmap().String()
}
