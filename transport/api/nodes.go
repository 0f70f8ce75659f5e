package api

import (
	"net/http"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// ownURL is where the client of a request reaches this node's WebSocket.
func (a *API) ownURL(r *http.Request) string {
	switch {
	case a.cfg.URL != "":
		return a.cfg.URL
	case r.URL.Scheme == "https", r.URL.Scheme == "" && r.TLS != nil: // a trusted proxy sets the scheme
		return "wss://" + r.Host + "/v1/ws"
	}
	return "ws://" + r.Host + "/v1/ws"
}

// nodes: GET /v1/nodes, where to connect.
func (a *API) nodes(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	at := a.ownURL(c.R)
	nodes := []Place{{Node: a.cfg.Node}}
	if a.cfg.Nodes != nil {
		nodes = a.cfg.Nodes()
	}
	for i := range nodes {
		if nodes[i].Node == a.cfg.Node {
			nodes[i].URL = at
		}
	}
	return rest.Object(http.StatusOK, struct {
		Nodes []Place `json:"nodes"`
	}{nodes})
}
