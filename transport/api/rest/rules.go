package rest

import (
	"github.com/rookery-im/rookery/moderation/review"
	"github.com/rookery-im/rookery/moderation/rules"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Refuse returns the refusal of a rule that binds the caller, or nil. No rule binds a backend.
func (c *Call) Refuse(r rules.Rule) *nodepb.Fault {
	if c.ByBackend() || !c.Rules.Has(r) {
		return nil
	}
	if _, f := c.Linked(); f != nil {
		return f
	}
	return c.Rules.Refuse(r)
}

// RefuseIf is Refuse for a call that breaks the rule only with certain fields.
func (c *Call) RefuseIf(breaks bool, r rules.Rule) *nodepb.Fault {
	if !breaks {
		return nil
	}
	return c.Refuse(r)
}

// Unless refuses a route under a rule.
func Unless(r rules.Rule, h Handler) Handler {
	return checked(func(c *Call) *nodepb.Fault { return c.Refuse(r) }, h)
}

func (c *Call) pair(peer string) rules.Pair {
	return rules.Pair{User: c.Caller.User, Generation: c.Generation, Peer: peer}
}

// Check returns why the caller may not do something to a peer, or nil. It follows Linked.
func (c *Call) Check(a rules.Action, peer string) *nodepb.Fault {
	if c.ByBackend() {
		return nil
	}
	return c.Rules.Check(c.Context(), a, c.pair(peer)).Refusal
}

// CheckProfile returns why the caller may not read a profile, or whether it may see only the name. It follows Linked.
func (c *Call) CheckProfile(user string) (nameOnly bool, f *nodepb.Fault) {
	if c.ByBackend() {
		return false, nil
	}
	result := c.Rules.Check(c.Context(), rules.GetProfile, c.pair(user))
	return result.NameOnly, result.Refusal
}

// CheckSend returns the verdict for a message that the rules refuse, or nil. It follows Linked.
func (c *Call) CheckSend(m *nodepb.Send) *review.Verdict {
	p := c.pair(m.GetTo())
	if c.ByBackend() || !c.Rules.AppliesToSend(m, p) {
		return nil
	}
	if f := c.Rules.Check(c.Context(), c.Rules.OfSend(m), p).ForSend(m); f != nil {
		return &review.Verdict{Refusal: f}
	}
	return nil
}

// CheckPlainPost returns why the caller may not post a status in plaintext, or nil.
func (c *Call) CheckPlainPost() *nodepb.Fault {
	if c.ByBackend() {
		return nil
	}
	return c.Rules.CheckPlainPost(c.Context(), c.Caller.User, c.Caller.Device)
}
