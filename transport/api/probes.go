package api

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// probes are the health checks. They bypass the concurrency limit, so that a supervisor
// does not take a busy node for a dead one.
func (a *API) probes() rest.Routes {
	return rest.Routes{
		"GET /healthz":  a.healthy,
		"GET /readyz":   a.ready,
		"GET /servingz": a.takesClients,
	}
}

// healthy: GET /healthz, the process needs no restart.
func (a *API) healthy(*rest.Call) (rest.Reply, *nodepb.Fault) {
	if a.cfg.Healthy != nil {
		if err := a.cfg.Healthy(); err != nil {
			return rest.Reply{}, fault.New(fault.Unavailable, "", "not healthy: %v", err)
		}
	}
	return rest.Reply{Status: http.StatusOK, Body: []byte(`{"status":"ok"}`)}, nil
}

// ready: GET /readyz, the node serves.
func (a *API) ready(*rest.Call) (rest.Reply, *nodepb.Fault) {
	if err := a.cfg.Ready.Ready(); err != nil {
		return rest.Reply{}, fault.New(fault.Unavailable, "", "not ready: %v", err)
	}
	return rest.Reply{Status: http.StatusOK, Body: []byte(`{"status":"ready"}`)}, nil
}

// takesClients: GET /servingz, a load balancer may send clients here.
func (a *API) takesClients(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	if a.cfg.Serving == nil {
		return a.ready(c)
	}
	if err := a.cfg.Serving(); err != nil {
		return rest.Reply{}, fault.New(fault.Unavailable, "", "not serving: %v", err)
	}
	return rest.Reply{Status: http.StatusOK, Body: []byte(`{"status":"serving"}`)}, nil
}
