package api

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// probes are the health checks. They bypass the concurrency limit, so that a supervisor
// does not take a busy node for a dead one.
func (a *API) probes() routes {
	return routes{
		"GET /healthz":  a.healthy,
		"GET /readyz":   a.ready,
		"GET /servingz": a.takesClients,
	}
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
