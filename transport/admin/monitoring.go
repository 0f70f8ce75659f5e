package admin

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Monitoring returns a handler with only the metrics and the probes. They change nothing,
// so they may be served on an address that other machines reach.
func Monitoring(cfg Config) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(cfg.Metrics, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes}))
	if cfg.Healthy == nil {
		cfg.Healthy = func() error { return nil }
	}
	mux.Handle("GET /healthz", probe("ok", cfg.Healthy, func() string { return "" }))
	mux.Handle("GET /readyz", probe("ready", cfg.Ready, cfg.Warning))
	mux.Handle("GET /servingz", probe("serving", cfg.Serving, cfg.Warning))
	return mux
}

// maxScrapes limits the scrapes in progress on one address, because each gives the event
// loop work. Further ones get 503.
const maxScrapes = 64

func probe(status string, check func() error, warning func() string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := check(); err != nil {
			writeJSON(w, http.StatusServiceUnavailable, map[string]string{"status": "not " + status, "reason": err.Error()})
			return
		}
		state := map[string]string{"status": status}
		if text := warning(); text != "" {
			state["warning"] = text
		}
		writeJSON(w, http.StatusOK, state)
	}
}
