package observer

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"time"

	"github.com/rookery-im/rookery/cluster/peer"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// Handler answers other nodes. Its paths and their JSON are part of the protocol between nodes.
func (o *Observer) Handler() http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, h func(http.ResponseWriter, *http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			body, err := h(w, r)
			if err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
				return
			}
			_ = write(w, body) // the asker may have gone
		})
	}

	handle("GET /actors/top", func(_ http.ResponseWriter, r *http.Request) (any, error) {
		return o.local.Measure(r.Context(), periodOf(r, limits.TopMax))
	})
	handle("GET /actors/show", func(_ http.ResponseWriter, r *http.Request) (any, error) {
		return o.local.Inspect(r.Context(), r.FormValue("id"))
	})
	handle("GET /actors/quarantined", func(_ http.ResponseWriter, r *http.Request) (any, error) {
		return o.local.Quarantined(r.Context())
	})
	handle("GET /actors/connections", func(w http.ResponseWriter, r *http.Request) (any, error) {
		query, err := observe.ParseConnectionQuery(r.URL.RawQuery)
		if err != nil {
			return nil, err
		}
		progress := func() { _ = write(w, listingPart{}) } // a failed write also cancels the request
		result, err := o.local.Connections(r.Context(), query, progress)
		return listingPart{Result: &result}, err
	})
	handle("GET "+debugPath, func(_ http.ResponseWriter, r *http.Request) (any, error) {
		return o.collectForPeer(r.Context())
	})
	handle("GET "+usagePath, func(_ http.ResponseWriter, r *http.Request) (any, error) {
		return o.cfg.Usage(r.Context())
	})
	handle("GET /actors/waits", func(_ http.ResponseWriter, r *http.Request) (any, error) {
		return o.reportWaits(r.FormValue("id"), periodOf(r, time.Hour))
	})
	handle("GET /actors/trace", func(w http.ResponseWriter, r *http.Request) (any, error) {
		emit := func(events []observe.Event) error { return write(w, tracePart{Events: events}) }
		return tracePart{End: true}, o.local.Trace(r.Context(), r.FormValue("user"), periodOf(r, limits.TraceMax), emit)
	})
	return mux
}

// tracePart is one line of a node's response to a trace.
type tracePart struct {
	Events []observe.Event `json:"events,omitempty"`
	End    bool            `json:"end,omitempty"`
}

func periodOf(r *http.Request, most time.Duration) time.Duration {
	period, _ := time.ParseDuration(r.FormValue("for")) // without one, the call ends at once
	return min(period, most)
}

func write(w http.ResponseWriter, v any) error {
	c := http.NewResponseController(w)
	return errors.Join(c.SetWriteDeadline(time.Now().Add(limits.TraceStall)), json.NewEncoder(w).Encode(v), c.Flush())
}

// remote is another node as a source.
type remote struct {
	node string
	call func(ctx context.Context, node, path string) (io.ReadCloser, error)
}

func get[T any](ctx context.Context, r remote, path string) (value T, err error) {
	body, err := r.call(ctx, r.node, path)
	if err != nil {
		return value, err
	}
	defer body.Close()

	data, err := io.ReadAll(body) // to its end, so that the tunnel is used again
	if err == nil {
		err = json.Unmarshal(data, &value)
	}
	return value, err
}

func (r remote) Measure(ctx context.Context, period time.Duration) (observe.Top, error) {
	return get[observe.Top](ctx, r, "/actors/top?for="+url.QueryEscape(period.String()))
}

func (r remote) Inspect(ctx context.Context, id string) ([]observe.Actor, error) {
	return get[[]observe.Actor](ctx, r, "/actors/show?id="+url.QueryEscape(id))
}

func (r remote) Quarantined(ctx context.Context) (observe.Quarantine, error) {
	return get[observe.Quarantine](ctx, r, "/actors/quarantined")
}

func (r remote) Trace(ctx context.Context, user string, period time.Duration, emit func([]observe.Event) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(limits.ObserveTimeout, cancel)
	defer silence.Stop()

	body, err := r.call(ctx, r.node, "/actors/trace?"+url.Values{"user": {user}, "for": {period.String()}}.Encode())
	if err != nil {
		return err
	}
	defer body.Close()

	for parts := json.NewDecoder(body); ; silence.Reset(limits.ObserveTimeout) {
		var part tracePart
		if err := parts.Decode(&part); err != nil || part.End {
			return err
		}
		silence.Stop() // a slow reader is not the node's fault
		if err := emit(part.Events); err != nil {
			return err
		}
	}
}

// explain tells an operator why a node has not answered.
func explain(err error) string {
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return "the request timed out"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "the connection to it was closed"
	case errors.Is(err, fs.ErrNotExist): // the node responded with 404
		return "its version is too old for this request"
	case errors.Is(err, peer.ErrNoTunnel), errors.Is(err, peer.ErrUnknown):
		return "it is unreachable"
	}
	return err.Error()
}
