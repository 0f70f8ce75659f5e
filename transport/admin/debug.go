package admin

import (
	"context"
	"net/http"
)

// HandleDebug adds the route of `rookery ctl debug`. archive returns a zip file.
func (a *API) HandleDebug(archive func(context.Context) ([]byte, error)) {
	a.mux.HandleFunc("GET /v1/debug", func(w http.ResponseWriter, r *http.Request) {
		zipped, err := archive(r.Context())
		if err != nil {
			writeError(w, err)
			return
		}
		w.Header().Set("Content-Type", "application/zip")
		w.Header().Set("Content-Disposition", `attachment; filename="rookery-debug.zip"`)
		_, _ = w.Write(zipped) // the client may have disconnected
	})
}
