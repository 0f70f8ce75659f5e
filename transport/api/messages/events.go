package messages

import (
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"time"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
	"github.com/rookery-im/rookery/transport/events"
	"github.com/rookery-im/rookery/transport/frames"
)

// Streams serves a device's event stream until it ends. A fault means that nothing was
// written.
type Streams interface {
	Serve(w http.ResponseWriter, r *http.Request, from netip.Addr, hello events.Hello) *nodepb.Fault
}

// events: GET /v1/events. The request is validated first, because an error after
// the stream has begun can only be its last event.
func (a *API) events(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	heartbeat, f := heartbeatQuery(c.R.URL)
	if f != nil {
		return rest.Reply{}, f
	}
	if !rest.Accepts(c.R.Header, frames.MediaEventStream) {
		return rest.Reply{}, rest.Invalid("Accept", "must allow "+frames.MediaEventStream)
	}
	after, displaced, f := lastEventID(c.R.Header)
	switch {
	case f != nil:
		return rest.Reply{}, f
	case displaced:
		// Only this answer keeps a browser from connecting again by itself.
		return rest.Reply{Status: http.StatusNoContent}, nil
	case c.R.Method == http.MethodHead:
		c.W.Header().Set("Content-Type", frames.MediaEventStream)
		return rest.Reply{Status: http.StatusOK}, nil
	case a.Streams == nil:
		return rest.Reply{}, fault.New(fault.Unavailable, "", "this node serves no event streams")
	}
	c.BeginWait()
	f = a.Streams.Serve(c.W, c.R, c.From, events.Hello{
		User: c.Caller.User, Device: c.Caller.Device, Expires: c.Until, After: after, Heartbeat: heartbeat,
	})
	return rest.Reply{}, f
}

// lastEventID returns the seq after which the client resumes.
func lastEventID(h http.Header) (after uint64, displaced bool, f *nodepb.Fault) {
	values := h.Values(frames.LastEventID)
	switch {
	case len(values) == 0 || len(values) == 1 && values[0] == "":
		return 0, false, nil
	case len(values) > 1:
		return 0, false, rest.Invalid(frames.LastEventID, "is given twice")
	case values[0] == frames.Displaced:
		return 0, true, nil
	}
	after, err := strconv.ParseUint(values[0], 10, 64)
	if err != nil {
		return 0, false, rest.Invalid(frames.LastEventID, "must be the id of an event, which is a seq")
	}
	return after, false, nil
}

func heartbeatQuery(u *url.URL) (time.Duration, *nodepb.Fault) {
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return 0, rest.Invalid("query", "is not well-formed")
	}
	heartbeat := time.Duration(0)
	for name, values := range query {
		switch {
		case name != "heartbeat":
			return 0, fault.New(fault.InvalidArgument, fault.ReasonUnknownField, "%q: unknown parameter", name[:min(len(name), limits.UserID)])
		case len(values) != 1:
			return 0, rest.Invalid(name, "is given twice")
		}
		var ok bool
		if heartbeat, ok = rest.Duration(values[0]); !ok {
			return 0, rest.Invalid(name, "must be a duration, such as 30s")
		}
	}
	return heartbeat, nil
}
