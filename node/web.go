package node

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/rookery-im/rookery/transport/api"
	"github.com/rookery-im/rookery/transport/webapp"
)

const defaultTURNLife = time.Hour

// WebConfig configures the web app and calls.
type WebConfig struct {
	// App serves the web app at / of the client address, if the node is a gateway.
	App bool
	// ICEServers are the STUN and TURN URLs that GET /v1/ice returns.
	ICEServers []string
	// TURNSecretFile holds the secret that the TURN servers share with the node.
	TURNSecretFile string
	// TURNLife is how long a TURN credential is valid. 0 means the default.
	TURNLife time.Duration
}

func (c WebConfig) check(check func(ok bool, settings, problem string, args ...any)) {
	for _, url := range c.ICEServers {
		err := api.CheckICEServer(url)
		check(err == nil, "ice-servers", "%v", err)
	}
	check(slices.ContainsFunc(c.ICEServers, api.IsTURN) == (c.TURNSecretFile != ""), "ice-servers,turn-secret-file", "set both a turn: or turns: server and its secret, or neither")
	check(c.TURNLife >= 0, "turn-credential-life", "%v is negative", c.TURNLife)
}

// ice reads the TURN secret.
func (c WebConfig) ice() (ice api.ICE, err error) {
	ice = api.ICE{Servers: c.ICEServers, Life: cmp.Or(c.TURNLife, defaultTURNLife)}
	if c.TURNSecretFile != "" {
		ice.Secret, err = readCredential("turn-secret-file", c.TURNSecretFile)
	}
	return ice, err
}

// ServesWebApp reports whether the node answers / with the web app.
func (n *Node) ServesWebApp() bool { return n.cfg.Web.App && n.cfg.Place.isGateway() }

func (s *servers) withWebApp(next http.Handler) (http.Handler, error) {
	if !s.node.ServesWebApp() {
		return next, nil
	}
	return webapp.New(webapp.Config{MediaURL: s.node.cfg.Media.PublicURL}, next)
}
