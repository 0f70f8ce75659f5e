package messages

import (
	"cmp"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
	"github.com/rookery-im/rookery/transport/events"
)

// Streams serves a device's event stream until it ends. A fault means that nothing was
// written.
type Streams interface {
	Serve(w http.ResponseWriter, r *http.Request, from netip.Addr, hello events.Hello) *nodepb.Fault
}

// events: GET /v1/events. The request is validated first, because an error after
// the stream has begun can only be its last event.
func (a *API) events(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	heartbeat, inQuery, f := eventsQuery(c.R.URL)
	if f != nil {
		return rest.Reply{}, f
	}
	if !rest.Accepts(c.R.Header, frames.MediaEventStream) {
		return rest.Reply{}, rest.Invalid("Accept", "must allow "+frames.MediaEventStream)
	}
	after, displaced, f := lastEventID(c.R.Header, inQuery)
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
		User: c.Caller.User, Device: c.Caller.Device, Linked: c.LinkedAt, Expires: c.Until, After: after, Heartbeat: heartbeat,
	})
	return rest.Reply{}, f
}

// lastEventParameter is where polyfills of EventSource put the Last-Event-ID.
const lastEventParameter = "lastEventId"

// lastEventID returns the seq after which the client resumes. A client keeps only one of the header
// and the parameter current, and repeats the other as it began, so the later one counts.
func lastEventID(h http.Header, inQuery string) (after uint64, displaced bool, f *nodepb.Fault) {
	if len(h.Values(frames.LastEventID)) > 1 {
		return 0, false, rest.Invalid(frames.LastEventID, "is given twice")
	}
	for _, given := range []struct{ field, id string }{{frames.LastEventID, h.Get(frames.LastEventID)}, {lastEventParameter, inQuery}} {
		switch seq, err := strconv.ParseUint(cmp.Or(given.id, "0"), 10, 64); {
		case given.id == frames.Displaced:
			displaced = true
		case err != nil:
			return 0, false, rest.Invalid(given.field, "must be the id of an event, which is a seq")
		default:
			after = max(after, seq)
		}
	}
	return after, displaced, nil
}

func eventsQuery(u *url.URL) (heartbeat time.Duration, lastEvent string, f *nodepb.Fault) {
	f = rest.ReadQuery(u, rest.Parameters{
		"heartbeat": func(name, value string) *nodepb.Fault {
			var ok bool
			if heartbeat, ok = rest.Duration(value); !ok {
				return rest.Invalid(name, "must be a duration, such as 30s")
			}
			return nil
		},
		lastEventParameter: func(_, value string) *nodepb.Fault {
			lastEvent = value
			return nil
		},
		"padding": func(_, _ string) *nodepb.Fault { return nil }, // event-source-polyfill adds it on some XMLHttpRequests
	})
	return heartbeat, lastEvent, f
}
