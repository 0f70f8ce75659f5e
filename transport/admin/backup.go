package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/internal/domain/takedown"
)

// Backups takes backups of the cluster.
type Backups interface {
	ServeBackup(w http.ResponseWriter, r *http.Request) error
	Succeeded(ctx context.Context, started time.Time) error
	Takedowns(ctx context.Context) (takedown.List, error)
}

// HandleBackups adds the routes of `rookery ctl backup`.
func (a *API) HandleBackups(b Backups) {
	a.mux.HandleFunc("POST /v1/backup", func(w http.ResponseWriter, r *http.Request) {
		if b.ServeBackup(w, r) != nil {
			MarkFailed(w)
		}
	})
	a.Handle("GET /v1/takedowns", http.StatusOK, func(r *http.Request) (any, error) {
		list, err := b.Takedowns(r.Context())
		if err != nil {
			return nil, err
		}
		data, err := list.Encode()
		return json.RawMessage(data), err
	})
	a.Handle("POST /v1/backup:confirm", http.StatusNoContent, func(r *http.Request) (any, error) {
		started, err := time.Parse(time.RFC3339, r.URL.Query().Get("started"))
		if err != nil || time.Until(started) > time.Minute {
			return nil, WithStatus(http.StatusBadRequest, errors.New("started: must be a past time, such as 2026-01-02T03:04:05Z"))
		}
		return nil, b.Succeeded(r.Context(), started)
	})
}
