package settings

import (
	"cmp"
	"errors"
	"net/url"
	"strings"

	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/auth/exchange"
	"github.com/rookery-im/rookery/transport/webapp"
)

// webClientID is the web app's id at the issuer.
func (c Config) webClientID() string {
	if c.Issuer.Audience == auth.AnyAudience {
		return c.Web.ClientID
	}
	return cmp.Or(c.Web.ClientID, c.Issuer.Audience)
}

// webLogin tells the web app how to log in at the issuer. It is nil without one.
func (c Config) webLogin() *webapp.Login {
	i := c.Issuer
	if i.Name == "" {
		return nil
	}
	return &webapp.Login{
		Issuer: i.Name, ClientID: c.webClientID(), Parameters: c.Web.LoginParameters,
		IDToken:   i.Audience == auth.AnyAudience || c.Audience() == c.webClientID(), // the audience of an ID token is the client
		HasSecret: c.Web.ClientSecretFile != "",
	}
}

// clientSecret reads the web app's secret at the issuer, if it has one.
func (c WebConfig) clientSecret() (string, error) {
	if c.ClientSecretFile == "" {
		return "", nil
	}
	secret, err := ReadCredential("issuer-client-secret-file", c.ClientSecretFile)
	if strings.HasPrefix(secret, `{"`) { // as Google's console downloads it
		return "", errors.New("issuer-client-secret-file: the file is JSON; it must hold only the value of client_secret")
	}
	return secret, err
}

// CodeExchange returns what redeems the web app's codes, or nil if the app cannot log in at an issuer.
func (c Config) CodeExchange() (*exchange.Client, error) {
	if !c.ServesWebApp() || c.Issuer.Name == "" || c.webClientID() == "" {
		return nil, nil
	}
	if c.Web.ClientID == "" && strings.Contains(c.Issuer.Audience, "://") {
		c.Log.Warn("the web app uses issuer-audience as its client id, but that looks like the name of an API; " +
			"set issuer-client-id to the app's id at the identity provider")
	}

	secret, err := c.Web.clientSecret()
	if err != nil {
		return nil, err
	}
	parameters, _ := url.ParseQuery(c.Web.LoginParameters) // a browser does not refuse a malformed query either
	client, err := exchange.New(exchange.Config{
		Issuer: c.Issuer.Name, ClientID: c.webClientID(), Secret: secret, Resource: parameters.Get("resource"),
	})
	if err != nil {
		return nil, nil // an issuer need not be a URL, unless checkAccounts finds a login configured
	}
	return client, nil
}

func checkClientSecret(_, path string) error {
	_, err := WebConfig{ClientSecretFile: path}.clientSecret()
	return err
}
