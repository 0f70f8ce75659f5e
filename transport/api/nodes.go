package api

import (
	"net/http"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func (a *API) nodeRoutes() routes {
	return routes{
		"GET /v1/nodes": a.nodes,
	}
}

// nodes: GET /v1/nodes, where to connect.
func (a *API) nodes(c *call) (reply, *nodepb.Fault) {
	at := a.cfg.URL
	if at == "" {
		scheme := "ws"
		if s := c.r.URL.Scheme; s == "https" || s == "" && c.r.TLS != nil { // a trusted proxy sets the scheme
			scheme = "wss"
		}
		at = scheme + "://" + c.r.Host + "/v1/ws"
	}
	nodes := []Place{{Node: a.cfg.Node}}
	if a.cfg.Nodes != nil {
		nodes = a.cfg.Nodes()
	}
	for i := range nodes {
		if nodes[i].Node == a.cfg.Node {
			nodes[i].URL = at
		}
	}
	return object(http.StatusOK, struct {
		Nodes []Place `json:"nodes"`
	}{nodes})
}
