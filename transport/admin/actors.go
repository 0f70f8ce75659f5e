package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// Observer looks at the actors of all nodes.
type Observer interface {
	Top(ctx context.Context, period time.Duration, rows int) (observe.Top, error)
	Quarantined(ctx context.Context) (observe.Quarantine, error)
	Show(ctx context.Context, id string) (observe.Details, error)
	Trace(ctx context.Context, user string, period time.Duration, emit func([]observe.Event) error) error
}

// HandleActors adds the routes of `rookery ctl actor` and `rookery ctl trace`.
func (a *API) HandleActors(o Observer) {
	routes := actorRoutes{o}
	a.Handle("GET /v1/actors:top", http.StatusOK, routes.top)
	a.Handle("GET /v1/actors:quarantined", http.StatusOK, func(r *http.Request) (any, error) { return o.Quarantined(r.Context()) })
	a.Handle("GET /v1/actors/{id}", http.StatusOK, routes.show)
	a.mux.HandleFunc("POST /v1/users/{id}/trace", func(w http.ResponseWriter, r *http.Request) {
		if err := routes.trace(w, r); err != nil {
			writeError(w, err)
		}
	})
}

type actorRoutes struct{ observer Observer }

func (a actorRoutes) top(r *http.Request) (any, error) {
	period, err := readPeriod(r, limits.TopDefault, limits.TopMax)
	if err != nil {
		return nil, err
	}
	rows := limits.TopRowsDefault
	if query := r.URL.Query(); query.Has("limit") {
		if rows, err = strconv.Atoi(query.Get("limit")); err != nil || rows < 1 || rows > limits.TopRows {
			return nil, badRequest("limit: must be a number from 1 to %d", limits.TopRows)
		}
	}

	top, err := a.observer.Top(r.Context(), period, rows)
	return top, observerError(err)
}

func (a actorRoutes) show(r *http.Request) (any, error) {
	id := strings.TrimPrefix(strings.TrimPrefix(r.PathValue("id"), "user:"), "group:")
	if id == "" || len(id) > limits.UserID || strings.ContainsFunc(id, func(c rune) bool { return c <= ' ' || c > '~' }) {
		return nil, badRequest("id: must be 1 to %d ASCII characters, without spaces", limits.UserID)
	}

	details, err := a.observer.Show(r.Context(), id)
	return details, observerError(err)
}

// trace streams one JSON object on each line. It returns an error only if it has written nothing.
func (a actorRoutes) trace(w http.ResponseWriter, r *http.Request) error {
	user := strings.TrimPrefix(r.PathValue("id"), "user:")
	if err := ident.CheckUser(user); err != nil {
		return badRequest("id: %w", err)
	}
	period, err := readPeriod(r, limits.TraceDefault, limits.TraceMax)
	if err != nil {
		return err
	}
	if r.ContentLength != 0 { // with an unread body, net/http would not notice that the client has gone
		return badRequest("body: must be empty for this call; pass the duration in the query, as in ?for=1m")
	}
	NoteTarget(r, "for", period.String())

	begun := false
	err = a.observer.Trace(r.Context(), user, period, func(events []observe.Event) error {
		begun = true
		return writeEvents(w, events)
	})
	if !begun {
		return observerError(err)
	}
	if err != nil && r.Context().Err() == nil { // hanging up is the usual way to end a trace
		MarkFailed(w)
	}
	return nil
}

func writeEvents(w http.ResponseWriter, events []observe.Event) error {
	w.Header().Set("Content-Type", "application/x-ndjson")
	c := http.NewResponseController(w)
	if err := c.SetWriteDeadline(time.Now().Add(limits.TraceStall)); err != nil {
		return err
	}

	lines := json.NewEncoder(w)
	for _, e := range events {
		if err := lines.Encode(e); err != nil {
			return err
		}
	}
	return errors.Join(c.Flush(), c.SetWriteDeadline(time.Time{}))
}

func readPeriod(r *http.Request, usual, most time.Duration) (time.Duration, error) {
	query := r.URL.Query()
	if !query.Has("for") {
		return usual, nil
	}
	period, err := time.ParseDuration(query.Get("for"))
	if err != nil || period <= 0 || period > most {
		return 0, badRequest("for: must be a duration such as 5s, above 0 and at most %v", most)
	}
	return period, nil
}

func observerError(err error) error {
	switch {
	case errors.Is(err, observe.ErrNoActor):
		return WithStatus(http.StatusNotFound, err)
	case errors.Is(err, observe.ErrBusy):
		return WithStatus(http.StatusTooManyRequests, err)
	}
	return err
}
