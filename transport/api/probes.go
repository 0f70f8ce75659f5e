package api

import (
	"net/http"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/internal/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// probes are the health checks. They bypass the concurrency limit, so that a supervisor
// does not take a busy node for a dead one.
func (a *API) probes() map[string]handler {
	return map[string]handler{
		"GET /healthz":  a.healthy,
		"GET /readyz":   a.ready,
		"GET /servingz": a.takesClients,
	}
}

// serveProbe wraps the handler of a probe.
func (a *API) serveProbe(route string, h handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		out, f := h(&call{r: r, w: w})
		a.finish(w, route, out, f)
	})
}

// redirected reports whether a ServeMux would redirect the path to one without double
// slashes and dot segments. Such a path is a 404. Escaped dots, as in a user named "..",
// are an ordinary name.
func redirected(r *http.Request) bool {
	segments := strings.Split(r.URL.EscapedPath(), "/")
	last := len(segments) - 1
	return slices.Contains(segments, ".") || slices.Contains(segments, "..") || last > 0 && slices.Contains(segments[1:last], "")
}

// pathHint names the usual slips in joining a base URL and a path.
func pathHint(path string) string {
	switch {
	case strings.Contains(path, "//"):
		return ": it has a double slash"
	case len(path) > 1 && strings.HasSuffix(path, "/"):
		return ": it ends with a slash"
	case strings.HasPrefix(path, "/v1/v1/"):
		return ": it has /v1 twice"
	}
	return ""
}

// healthy: GET /healthz, the process runs.
func (a *API) healthy(*call) (reply, *nodepb.Fault) {
	return reply{status: http.StatusOK, body: []byte(`{"status":"ok"}`)}, nil
}

// ready: GET /readyz, the node serves.
func (a *API) ready(*call) (reply, *nodepb.Fault) {
	if err := a.cfg.Ready.Ready(); err != nil {
		return reply{}, fault.New(fault.Unavailable, "", "not ready: %v", err)
	}
	return reply{status: http.StatusOK, body: []byte(`{"status":"ready"}`)}, nil
}

// takesClients: GET /servingz, a load balancer may send clients here.
func (a *API) takesClients(c *call) (reply, *nodepb.Fault) {
	if a.cfg.Serving == nil {
		return a.ready(c)
	}
	if err := a.cfg.Serving(); err != nil {
		return reply{}, fault.New(fault.Unavailable, "", "not serving: %v", err)
	}
	return reply{status: http.StatusOK, body: []byte(`{"status":"serving"}`)}, nil
}
