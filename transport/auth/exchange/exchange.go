// Package exchange redeems the web app's authorization codes at the identity provider. The browser
// cannot do that itself if the client has a secret, or if the token endpoint is on another origin
// than the issuer, which the page's Content-Security-Policy does not name.
//
// Callers are anonymous, so they choose only the three values of a Code. The destination comes from
// the issuer's discovery document, and the grant type and the client are fixed. Of the provider's
// response they get two tokens or a standard error code, and never its text.
package exchange

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/outbound/callout"
)

// The limits of an exchange.
const (
	Timeout     = 10 * time.Second // for both of its requests
	Concurrent  = 32
	responseMax = 256 << 10
)

// Errors of Redeem. Their texts are safe to show to the caller. Any other error is for the log only.
var (
	ErrBusy = errors.New("too many logins are waiting for the identity provider; try again")
	ErrCode = errors.New("the code is wrong, has expired or was used already; log in again")
	// ErrClient is wrapped with the provider's error code.
	ErrClient = errors.New("the operator must check issuer-client-id, issuer-client-secret-file and issuer-login-parameters")
)

// clientErrors are the codes of RFC 6749, section 5.2, and RFC 8707 that blame the client's setup.
var clientErrors = []string{
	"invalid_request", "invalid_client", "unauthorized_client", "unsupported_grant_type", "invalid_scope", "invalid_target",
}

// Config describes the web app as a client of the provider.
type Config struct {
	Issuer   string
	ClientID string
	// Secret is empty for a public client.
	Secret string
	// Resource is the resource parameter of the authorization request, if any. RFC 8707 repeats it.
	Resource string
}

// Code is an authorization code, and what the provider has bound it to.
type Code struct{ Code, Verifier, RedirectURI string }

// Tokens are what the web app needs of the provider's response.
type Tokens struct{ ID, Access string }

// Client redeems codes. It is safe for concurrent use.
type Client struct {
	cfg       Config
	discovery *url.URL
	slots     chan struct{}
}

// New returns a Client, or an error if the issuer is not a URL that may be called.
func New(cfg Config) (*Client, error) {
	discovery, err := callout.Parse(strings.TrimRight(cfg.Issuer, "/") + "/.well-known/openid-configuration")
	if err != nil {
		return nil, err
	}
	return &Client{cfg: cfg, discovery: discovery, slots: make(chan struct{}, Concurrent)}, nil
}

// Redeem exchanges a code for tokens, which it does not verify.
func (c *Client) Redeem(ctx context.Context, code Code) (Tokens, error) {
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	default:
		return Tokens{}, ErrBusy
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()

	// A browser logs in only once, so the document is not worth a cache.
	to, err := c.discover(ctx)
	if err != nil {
		return Tokens{}, fmt.Errorf("read the issuer's /.well-known/openid-configuration: %w", err)
	}

	request, err := c.tokenRequest(ctx, to, code)
	if err != nil {
		return Tokens{}, err
	}
	response, body, err := callout.Do(callout.Client(to.url, Timeout, callout.RefuseRedirects), request, responseMax)
	if err != nil {
		return Tokens{}, fmt.Errorf("call the token endpoint at %s: %w", to.url.Host, err)
	}
	return readTokens(response.StatusCode, body)
}

// Try reads the issuer's discovery document, as each login does.
func (c *Client) Try(ctx context.Context) error {
	if _, err := c.discover(ctx); err != nil {
		return fmt.Errorf("read its /.well-known/openid-configuration: %w", err)
	}
	return nil
}

// endpoint is the provider's token endpoint.
type endpoint struct {
	url          *url.URL
	secretInBody bool // it does not take Basic authentication, which is the standard's default
}

func (c *Client) discover(ctx context.Context) (endpoint, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.discovery.String(), nil)
	if err != nil {
		return endpoint{}, err
	}
	response, body, err := callout.Do(callout.Client(c.discovery, Timeout, callout.SameHost), request, responseMax)
	if err != nil {
		return endpoint{}, err
	}
	if response.StatusCode != http.StatusOK {
		return endpoint{}, fmt.Errorf("status %d", response.StatusCode)
	}
	return c.readDiscovery(body)
}

func (c *Client) readDiscovery(body []byte) (endpoint, error) {
	var document struct {
		Issuer   string   `json:"issuer"`
		Endpoint string   `json:"token_endpoint"`
		Methods  []string `json:"token_endpoint_auth_methods_supported"`
	}
	switch {
	case json.Unmarshal(body, &document) != nil:
		return endpoint{}, errors.New("it is not a discovery document")
	case strings.TrimRight(document.Issuer, "/") != strings.TrimRight(c.cfg.Issuer, "/"):
		return endpoint{}, fmt.Errorf("its issuer is %.200q; the issuer setting must match it", document.Issuer)
	}

	u, err := callout.Parse(document.Endpoint)
	if err != nil {
		return endpoint{}, fmt.Errorf("token_endpoint: %w", err)
	}
	// A remote provider must not direct requests to the plain ports of this machine.
	if c.discovery.Scheme == "https" && u.Scheme != "https" {
		return endpoint{}, errors.New("token_endpoint: must use https, as the issuer does")
	}
	basic, post := slices.Contains(document.Methods, "client_secret_basic"), slices.Contains(document.Methods, "client_secret_post")
	return endpoint{url: u, secretInBody: post && !basic}, nil
}

func (c *Client) tokenRequest(ctx context.Context, to endpoint, code Code) (*http.Request, error) {
	form := url.Values{
		"grant_type":    {"authorization_code"},
		"code":          {code.Code},
		"code_verifier": {code.Verifier},
		"redirect_uri":  {code.RedirectURI},
	}
	if c.cfg.Resource != "" {
		form.Set("resource", c.cfg.Resource)
	}

	// A client is named in the header or in the body. Some providers refuse both at once.
	basic := c.cfg.Secret != "" && !to.secretInBody
	if !basic {
		form.Set("client_id", c.cfg.ClientID)
	}
	if !basic && c.cfg.Secret != "" {
		form.Set("client_secret", c.cfg.Secret)
	}

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, to.url.String(), strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Accept", "application/json")
	if basic {
		request.SetBasicAuth(url.QueryEscape(c.cfg.ClientID), url.QueryEscape(c.cfg.Secret)) // RFC 6749, section 2.3.1
	}
	return request, nil
}

// readTokens reads the token endpoint's response. Its errors quote nothing from it, because a
// provider may repeat the secret there.
func readTokens(status int, body []byte) (Tokens, error) {
	var response struct {
		ID     string `json:"id_token"`
		Access string `json:"access_token"`
		Error  string `json:"error"`
	}
	switch {
	case json.Unmarshal(body, &response) != nil:
		return Tokens{}, fmt.Errorf("the token endpoint answered with status %d, and no token response", status)
	case response.Error == "invalid_grant":
		return Tokens{}, ErrCode
	case slices.Contains(clientErrors, response.Error):
		return Tokens{}, fmt.Errorf("%s; %w", response.Error, ErrClient)
	case status == http.StatusUnauthorized: // Auth0 calls a wrong secret access_denied
		return Tokens{}, fmt.Errorf("invalid_client; %w", ErrClient)
	case status != http.StatusOK:
		return Tokens{}, fmt.Errorf("the token endpoint answered with status %d; see the provider's log", status)
	case response.ID == "":
		return Tokens{}, fmt.Errorf("no ID token, which needs the scope openid; %w", ErrClient)
	}
	return Tokens{ID: response.ID, Access: response.Access}, nil
}
