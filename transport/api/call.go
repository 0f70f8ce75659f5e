package api

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// routes maps ServeMux patterns to handlers.
type routes map[string]handler

// handler answers a call with a reply or a fault.
type handler func(*call) (reply, *nodepb.Fault)

// reply is a handler's response. A status of 0 means that the handler has written it
// already.
type reply struct {
	status int
	body   []byte
}

// caller is the device that a token was issued to.
type caller struct {
	user   string
	device uint32
}

// call is one request in progress.
type call struct {
	*env
	r    *http.Request
	w    http.ResponseWriter
	from netip.Addr // not valid for a Unix socket

	// Set by authentication.
	caller      caller
	until       time.Time // when the caller's token expires
	weight      int       // what the call has paid to its rate limit
	generation  uint32    // the caller's, once its device has been checked
	apiKey      string    // the id of a backend's key
	callerField string    // the field in which a backend named the caller

	server      *server
	ctx         context.Context
	cancel      context.CancelFunc
	releaseSlot func() // frees its slot among the concurrent requests
	waited      bool   // set by beginWait
}

// beginWait marks a long poll, a stream or a transfer. The call no longer counts among the
// concurrent requests, and is left out of the latency metric.
func (c *call) beginWait() {
	c.releaseSlot()
	c.waited = true
}

// context is the request's context with the answer deadline, which starts at the first
// call, after the body has been read.
func (c *call) context() context.Context {
	if c.ctx == nil {
		c.ctx, c.cancel = context.WithTimeout(c.r.Context(), limits.AnswerTimeout)
	}
	return c.ctx
}

// resetDeadline replaces the answer deadline, for a call that needs longer.
func (c *call) resetDeadline(within time.Duration) {
	c.done()
	c.ctx, c.cancel = context.WithTimeout(c.r.Context(), within)
}

func (c *call) done() {
	if c.cancel != nil {
		c.cancel()
	}
}

// preparationContext limits the wait for a password worker or the check of an API key. It leaves
// time for the actor request that follows, so that a busy node does not report an unknown
// outcome for a request that it never began.
func (c *call) preparationContext() (context.Context, context.CancelFunc) {
	deadline, _ := c.context().Deadline()
	return context.WithDeadline(c.ctx, deadline.Add(-limits.AnswerTimeout/5))
}

// requireSelf checks that the user in the path is the caller.
func (c *call) requireSelf() *nodepb.Fault {
	id, f := c.pathUser("id")
	if f == nil && id != c.caller.user {
		f = fault.New(fault.PermissionDenied, "", "id: is another user")
	}
	return f
}

// pathUser reads a user id from the path. It may have the prefix "user:", because browsers
// resolve a segment of only dots even when it is escaped.
func (c *call) pathUser(name string) (string, *nodepb.Fault) {
	id := strings.TrimPrefix(c.r.PathValue(name), "user:")
	if err := ident.CheckUser(id); err != nil {
		return "", invalid(name, err.Error())
	}
	return id, nil
}

// object is a JSON reply.
func object(status int, v any) (reply, *nodepb.Fault) {
	body, err := json.Marshal(v)
	if err != nil {
		return reply{}, fault.New(fault.Internal, "", "the answer cannot be written")
	}
	return reply{status: status, body: body}, nil
}

func fromMillis(ms uint64) time.Time { return time.UnixMilli(int64(ms)).UTC() }
