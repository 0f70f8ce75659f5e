package node

import (
	"errors"
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/transport/api"
	"github.com/rookery-im/rookery/transport/auth/exchange"
	"github.com/rookery-im/rookery/transport/directory"
)

// site has the parts that serve browsers. A request passes withCORS, guarded, withApp and api.
type site struct {
	rest  *api.API
	users *directory.Directory

	withCORS, withApp replaceable
	guarded, api      http.Handler

	ice    api.ICE
	codes  *exchange.Client  // nil unless the web app logs in at an issuer
	search *directory.Search // nil without the setting directory
}

// buildICE leaves out the TURN servers if the node lacks their secret.
func (s *site) buildICE(c *settings.InForce) (err error) {
	ice := api.ICE{Servers: c.Web.ICEServers, Life: c.Web.TURNLife}
	if c.Web.TURNSecretFile != "" {
		ice.Secret, err = settings.ReadCredential("turn-secret-file", c.Web.TURNSecretFile)
	}
	if ice.Secret == "" {
		ice.Servers = slices.DeleteFunc(slices.Clone(ice.Servers), api.IsTURN)
	}
	s.ice = ice
	return err
}

func (s *site) buildApp(c *settings.InForce) error {
	if s.search = nil; c.Directory {
		s.search = directory.NewSearch(s.users.List)
	}

	handler, appErr := c.WithWebApp(s.api)
	if appErr != nil {
		handler = s.api
	}
	s.withApp.set(refuseMisplacedUpgrades(handler))

	var loginErr error
	s.codes, loginErr = c.CodeExchange()
	return errors.Join(appErr, loginErr)
}

func (s *site) buildCORS(c *settings.InForce) error {
	s.withCORS.set(s.rest.ForOrigins(c.Origins, s.guarded))
	return nil
}

// ServesWebApp reports whether the node answers / with the web app.
func (n *Node) ServesWebApp() bool { return n.live.Load().ServesWebApp() }
