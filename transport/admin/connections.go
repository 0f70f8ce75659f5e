package admin

import (
	"context"
	"errors"
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/observe"
)

// HandleConnections adds the route of `rookery ctl connections`.
func (a *API) HandleConnections(list func(context.Context, observe.ConnectionQuery) (observe.Connections, error)) {
	a.Handle("GET /v1/connections", http.StatusOK, func(r *http.Request) (any, error) {
		query, err := observe.ParseConnectionQuery(r.URL.RawQuery)
		if err != nil {
			return nil, WithStatus(http.StatusBadRequest, err)
		}

		found, err := list(r.Context(), query)
		if errors.Is(err, observe.ErrNoNode) {
			return nil, WithStatus(http.StatusNotFound, err)
		}
		return found, err
	})
}
