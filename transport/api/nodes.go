package api

import (
	"net/http"
	"regexp"
	"strings"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// ownURL is where the client of a request reaches this node's WebSocket.
func (a *API) ownURL(r *http.Request) string {
	switch {
	case a.cfg.URL != "":
		return a.cfg.URL
	case r.URL.Scheme == "https", r.URL.Scheme == "" && r.TLS != nil: // a trusted proxy sets the scheme
		return "wss://" + r.Host + forwardedPrefix(r) + "/v1/ws"
	}
	return "ws://" + r.Host + forwardedPrefix(r) + "/v1/ws"
}

var pathPrefix = regexp.MustCompile(`^(/[\w~-][\w.~-]*)+$`)

// forwardedPrefix returns what proxies have removed from the front of the path. Like Host, it needs
// no trusted proxy: it changes only the URLs in the sender's own response, which is not cached.
func forwardedPrefix(r *http.Request) string {
	var prefix strings.Builder
	for part := range strings.SplitSeq(strings.Join(r.Header.Values("X-Forwarded-Prefix"), ","), ",") {
		prefix.WriteString(strings.TrimRight(strings.TrimSpace(part), "/"))
	}
	return pathPrefix.FindString(prefix.String())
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
