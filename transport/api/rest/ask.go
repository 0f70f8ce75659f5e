package rest

import (
	"context"
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Backend sends a request to an actor on any node, and sets ask.Request. An error,
// including the context's, means that the outcome is unknown. A definite refusal is an
// Answer with a fault.
type Backend interface {
	Ask(ctx context.Context, ask *nodepb.Ask) (*nodepb.Answer, error)
}

// Effect says whether a request can change state, which decides the error after a timeout.
type Effect uint8

const (
	Reads  Effect = iota // safe to repeat
	Writes               // the outcome is not known
)

// Ask sends a request to an actor and returns its answer or fault.
func (c *Call) Ask(e Effect, q *nodepb.Ask) (*nodepb.Answer, *nodepb.Fault) {
	q.Generation, q.Linked, q.Server = c.Generation, c.LinkedAt, c.ByBackend()
	answer, err := c.Backend.Ask(c.Context(), q)
	if err != nil {
		c.Log.Warn("an actor did not answer in time", "route", c.R.Pattern, "err", err)
		if e == Writes {
			return nil, outcomeUnknown()
		}
		return nil, fault.New(fault.Unavailable, "", "the request timed out")
	}
	if f := answer.GetFault(); f != nil {
		return nil, f
	}
	return answer, nil
}

// AskFor sends a request, and returns the part of the answer that get selects, which must be there.
func AskFor[T any](c *Call, e Effect, q *nodepb.Ask, get func(*nodepb.Answer) *T) (*T, *nodepb.Fault) {
	answer, f := c.Ask(e, q)
	if f == nil && get(answer) == nil {
		f = c.Unexpected(e)
	}
	return get(answer), f
}

// OwnRequest is a request to the caller's own actor, which first checks that the device is
// linked.
func (c *Call) OwnRequest() *nodepb.Ask {
	return &nodepb.Ask{User: c.Caller.User, Asker: c.Caller.User, Device: c.Caller.Device, Linked: c.LinkedAt}
}

// GroupRequest is a request to a group from the caller, whose account tells the owners of its name apart.
func (c *Call) GroupRequest(group string, account uint64, r *nodepb.GroupRequest) *nodepb.Ask {
	r.Account = account
	return &nodepb.Ask{User: group, Asker: c.Caller.User, Device: c.Caller.Device, Body: &nodepb.Ask_Group{Group: r}}
}

// Linked checks that the caller's device is linked, before a request to another user's
// actor. It returns the caller's devices. For a backend it checks that the user whom it acts
// for, if any, exists and is not banned.
func (c *Call) Linked() (*nodepb.DeviceList, *nodepb.Fault) {
	if c.ByBackend() && c.Caller.User == "" {
		return &nodepb.DeviceList{}, nil
	}
	q := c.OwnRequest()
	q.Body = &nodepb.Ask_GetDevices{GetDevices: &nodepb.GetDevices{}}
	answer, f := c.Ask(Reads, q)
	if f != nil {
		return nil, c.AboutCaller(f)
	}
	if answer.GetDevices() == nil {
		return nil, c.Unexpected(Reads)
	}
	c.Generation = answer.GetDevices().GetGeneration()
	return answer.GetDevices(), nil
}

// Account checks the caller's device, and returns its account. A backend may read as a banned user, which Linked refuses.
func (c *Call) Account() (uint64, *nodepb.Fault) {
	if !c.ByBackend() || c.Caller.User == "" {
		devices, f := c.Linked()
		return devices.GetAccount(), f
	}
	q := c.OwnRequest()
	q.Body = &nodepb.Ask_ListGroups{ListGroups: &nodepb.ListGroups{Limit: 1}}
	list, f := AskFor(c, Reads, q, (*nodepb.Answer).GetGroupIds)
	return list.GetAccount(), f
}

func outcomeUnknown() *nodepb.Fault {
	return fault.New(fault.Unavailable, fault.ReasonOutcomeUnknown, "the request timed out, and may or may not have taken effect")
}

// Unexpected is the fault for an answer of the wrong type, which is a bug. Only
// outcome_unknown admits that something may have changed.
func (c *Call) Unexpected(e Effect) *nodepb.Fault {
	c.Log.Error("unexpected response from an actor", "route", c.R.Pattern)
	if e == Writes {
		return outcomeUnknown()
	}
	return fault.New(fault.Internal, "", "unexpected response from the actor")
}

// Confirm sends a request whose answer is Done.
func (c *Call) Confirm(q *nodepb.Ask) (Reply, *nodepb.Fault) {
	answer, f := c.Ask(Writes, q)
	if f != nil {
		return Reply{}, f
	}
	return c.NoContent(answer)
}

// NoContent turns the answer Done into a 204.
func (c *Call) NoContent(answer *nodepb.Answer) (Reply, *nodepb.Fault) {
	if answer.GetDone() == nil {
		return Reply{}, c.Unexpected(Writes)
	}
	return Reply{Status: http.StatusNoContent}, nil
}
