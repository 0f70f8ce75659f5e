package api

import (
	"context"
	"net/http"

	"github.com/rookery-im/rookery/internal/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Backend sends a request to an actor on any node, and sets ask.Request. An error,
// including the context's, means that the outcome is unknown. A definite refusal is an
// Answer with a fault.
type Backend interface {
	Ask(ctx context.Context, ask *nodepb.Ask) (*nodepb.Answer, error)
}

// effect says whether a request can change state, which decides the error after a timeout.
type effect uint8

const (
	reads  effect = iota // safe to repeat
	writes               // the outcome is not known
)

// ask sends a request to an actor and returns its answer or fault.
func (c *call) ask(e effect, q *nodepb.Ask) (*nodepb.Answer, *nodepb.Fault) {
	q.Generation, q.Server = c.generation, c.byBackend()
	answer, err := c.Backend.Ask(c.context(), q)
	if err != nil {
		c.Log.Warn("an actor did not answer in time", "route", c.r.Pattern, "err", err)
		if e == writes {
			return nil, outcomeUnknown()
		}
		return nil, fault.New(fault.Unavailable, "", "no answer in time")
	}
	if f := answer.GetFault(); f != nil {
		return nil, f
	}
	return answer, nil
}

// askFor sends a request, and returns the part of the answer that get selects, which must be there.
func askFor[T any](c *call, e effect, q *nodepb.Ask, get func(*nodepb.Answer) *T) (*T, *nodepb.Fault) {
	answer, f := c.ask(e, q)
	if f == nil && get(answer) == nil {
		f = c.unexpected(e)
	}
	return get(answer), f
}

// ownRequest is a request to the caller's own actor, which first checks that the device is
// linked.
func (c *call) ownRequest() *nodepb.Ask {
	return &nodepb.Ask{User: c.caller.user, Asker: c.caller.user, Device: c.caller.device}
}

// linked checks that the caller's device is linked, before a request to another user's
// actor. It returns the caller's devices. For a backend it checks that the user whom it acts
// for, if any, exists and is not banned.
func (c *call) linked() (*nodepb.DeviceList, *nodepb.Fault) {
	if c.byBackend() && c.caller.user == "" {
		return &nodepb.DeviceList{}, nil
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_GetDevices{GetDevices: &nodepb.GetDevices{}}
	answer, f := c.ask(reads, q)
	if f != nil {
		return nil, c.aboutCaller(f)
	}
	if answer.GetDevices() == nil {
		return nil, c.unexpected(reads)
	}
	c.generation = answer.GetDevices().GetGeneration()
	return answer.GetDevices(), nil
}

func outcomeUnknown() *nodepb.Fault {
	return fault.New(fault.Unavailable, fault.ReasonOutcomeUnknown, "no answer in time: it may or may not have happened")
}

// unexpected is the fault for an answer of the wrong type, which is a bug. Only
// outcome_unknown admits that something may have changed.
func (c *call) unexpected(e effect) *nodepb.Fault {
	c.Log.Error("unexpected response from an actor", "route", c.r.Pattern)
	if e == writes {
		return outcomeUnknown()
	}
	return fault.New(fault.Internal, "", "unexpected response from the actor")
}

// confirm sends a request whose answer is Done.
func (c *call) confirm(q *nodepb.Ask) (reply, *nodepb.Fault) {
	answer, f := c.ask(writes, q)
	if f != nil {
		return reply{}, f
	}
	return c.noContent(answer)
}

// noContent turns the answer Done into a 204.
func (c *call) noContent(answer *nodepb.Answer) (reply, *nodepb.Fault) {
	if answer.GetDone() == nil {
		return reply{}, c.unexpected(writes)
	}
	return reply{status: http.StatusNoContent}, nil
}
