package rest

import (
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/internal/destructive"
)

// refuseIgnored applies the rule of package destructive. It runs after authentication.
func (c *Call) refuseIgnored() *nodepb.Fault {
	if c.inputs == nil {
		return nil
	}
	if f := c.inputs.CheckQuery(c.R.URL.RawQuery); f != nil || c.inputs.Body {
		return f
	}
	return c.withText(c.inputs.CheckUnread)
}

// inputsOf returns nil for a route that is not destructive.
func (s *Server) inputsOf(route string) *destructive.Inputs {
	if !destructive.Is(route) {
		return nil
	}
	inputs := s.cfg.Inputs[route]
	return &inputs
}
