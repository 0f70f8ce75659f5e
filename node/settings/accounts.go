package settings

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/outbound/callout"
	"github.com/rookery-im/rookery/outbound/signing"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/auth/keyset"
	"github.com/rookery-im/rookery/transport/auth/webhook"
	"github.com/rookery-im/rookery/transport/session"
)

func accountRows() []Setting {
	return []Setting{{
		Name: "registration", Scope: Service, Doc: "Who may register an account. In the mode `webhook`, the service at registration-webhook approves each registration. If the setting is empty, the mode is `invite`",
		kind:   optionalChoice(func(c *Config) *string { return &c.Registration }, "open", "invite", "closed", "webhook"),
		usedBy: gateways, safer: service.MoreClosed, isOn: func(c *Config) bool { return c.Registration == "webhook" },
	}, {
		Name: "registration-webhook", Scope: Service, Doc: "URL of the service that approves registrations (see docs/reference/accounts.md). Plain http is allowed only for loopback addresses",
		kind: receiver(func(c *Config) *string { return &c.Webhook.URL }), check: checkCallout,
		usedBy: gateways, safer: service.Given, failsSafely: true, feature: "registration", try: byURL(webhook.Try),
	}, {
		Name: "registration-webhook-secret-file", Scope: ServiceFile, Doc: "File with the secret that signs requests to registration-webhook. The secret consists of the prefix `whsec_` and a base64 string. A change to the file takes effect within a second",
		kind: file(func(c *Config) *string { return &c.Webhook.SecretFile }), content: parsedBy(signing.Read),
		feature: "registration-webhook",
		needed:  by(gateways, "registration", when{Setting: "registration", Is: `"webhook"`}),
	}, {
		Name: "issuer", Scope: Service, Doc: "Issuer (iss claim) of an external identity provider (see docs/operators/identity-providers.md). If set, users log in with the provider's tokens instead of registering with a password",
		kind:   text(func(c *Config) *string { return &c.Issuer.Name }, "a string"),
		usedBy: gateways, safer: service.Given, failsSafely: true, try: tryLogin,
	}, {
		Name: "issuer-audience", Scope: Service, Doc: "Audience (aud claim) that the issuer's tokens must have. The default is the value of issuer-client-id. Use * to accept tokens for any audience",
		kind:   text(func(c *Config) *string { return &c.Issuer.Audience }, "a string"),
		usedBy: gateways, safer: service.Given, failsSafely: true, feature: "issuer",
	}, {
		Name: "issuer-keys", Scope: Service, Doc: "Location of the issuer's key set (JWKS), which is reloaded periodically. Plain http is allowed only for loopback addresses",
		kind: path(text(func(c *Config) *string { return &c.Issuer.Keys }, "a file or URL")), checkShared: isNoFile, content: parsedBy(readKeySet),
		usedBy: gateways, safer: service.Given, failsSafely: true, feature: "issuer", try: byURL(keyset.Try),
		needed: by(gateways, "issuer", when{Setting: "issuer-keys", Is: service.File}),
	}, {
		Name: "issuer-keys-max-age", Scope: Service, Doc: "How long the node keeps using the last key set if it cannot reload issuer-keys",
		kind: scalar(func(c *Config) *time.Duration { return &c.Issuer.KeysMaxStale }, positive(duration())), byDefault: keyset.DefaultMaxStale,
		usedBy: gateways, safer: service.Smaller, failsSafely: true, feature: "issuer",
	}, {
		Name: "issuer-user-claim", Scope: Service, Doc: "Name of the token claim that contains the user id",
		kind: required(func(c *Config) *string { return &c.Issuer.UserClaim }, "a claim name"), byDefault: auth.DefaultUserClaim,
		usedBy: gateways, safer: service.Given, failsSafely: true, feature: "issuer",
	}, {
		Name: "issuer-user-id", Scope: Service, Doc: "How the user id is derived from issuer-user-claim. With `claim`, the claim's value is used unchanged. With `hash`, the value is hashed. With `hash-if-needed`, the value is hashed only if it is not a valid user id (see docs/reference/accounts.md)",
		kind: choice(func(c *Config) *string { return &c.Issuer.UserID }, auth.UserIDClaim, auth.UserIDHash, auth.UserIDHashIfNeeded), byDefault: auth.UserIDClaim,
		usedBy: gateways, safer: service.Given, failsSafely: true, feature: "issuer",
	}, {
		Name: "issuer-device-claim", Scope: Service, Doc: "Name of the optional token claim that contains the device id",
		kind: required(func(c *Config) *string { return &c.Issuer.DeviceClaim }, "a claim name"), byDefault: auth.DefaultDeviceClaim,
		usedBy: gateways, safer: service.Given, failsSafely: true, feature: "issuer",
	}, {
		Name: "issuer-client-id", Scope: Service, Doc: "Client id of the web app at the identity provider. The default is the value of issuer-audience",
		kind:   text(func(c *Config) *string { return &c.Web.ClientID }, "a string"),
		usedBy: gateways, safer: service.Given, failsSafely: true, feature: "issuer", triesFeature: true,
	}, {
		Name: "issuer-client-secret-file", Scope: ServiceFile, Doc: "File with the web app's client secret, if the identity provider requires one. The secret is never sent to the browser. The file is read at startup",
		kind: file(func(c *Config) *string { return &c.Web.ClientSecretFile }), content: checkClientSecret,
		usedBy: gateways, safer: service.Given, feature: "issuer",
		needed: by(gateways, "issuer-client-secret-file", when{Setting: "issuer"}, when{Setting: "web-app", IsNot: "false"}),
	}, {
		Name: "issuer-login-parameters", Scope: Service, Doc: "Additional parameters for the web app's authorization request, such as scope=openid+chat&audience=rookery",
		kind:   text(func(c *Config) *string { return &c.Web.LoginParameters }, "a URL query string"),
		usedBy: gateways, safer: service.Given, failsSafely: true, feature: "issuer",
	}, {
		Name: "directory", Scope: Service, Doc: "Let every user search all accounts by name (see docs/reference/contacts.md)",
		kind:   boolean(func(c *Config) *bool { return &c.Directory }),
		usedBy: gateways, safer: service.Smaller, failsSafely: true,
	}, {
		Name: "token-life", Scope: Service, Doc: "Lifetime of a token, in whole seconds",
		kind: scalar(func(c *Config) *time.Duration { return &c.TokenLife }, positive(duration())), byDefault: limits.TokenLife, zero: isRefused,
		usedBy: gateways, safer: service.Smaller, failsSafely: true,
	}, {
		Name: "invite-life", Scope: Service, Doc: "Lifetime of an invitation",
		kind: scalar(func(c *Config) *time.Duration { return &c.InviteLife }, within(duration(), time.Minute, control.InviteLifeMax)), byDefault: control.InviteLife, zero: isRefused,
		usedBy: allNodes, safer: service.Smaller,
	}, {
		Name: "password-workers", Scope: Machine, Doc: "Maximum number of passwords that are hashed concurrently. Each worker uses 7 MiB and one core. A worker pauses after it has checked a wrong password. During a flood of failed logins, each worker is paused for 75% of the time",
		kind: scalar(func(c *Config) *int { return &c.PasswordWorkers }, within(number[int](), 1, 1024)), byDefault: auth.PasswordWorkers, zero: isRefused,
	}, {
		Name: "rate-login", Scope: Service, Doc: "Rate limit for registrations and logins, applied per IP address and per user",
		kind: rate(func(c *Config) *session.Rate { return &c.Login }), byDefault: session.Rate{PerSecond: auth.AccountsPerSecond, Burst: auth.AccountsBurst}, zero: isRefused,
		usedBy: gateways, safer: service.Smaller,
	}}
}

// OwnIssuer is the iss of the tokens that Rookery signs.
const OwnIssuer = "rookery"

// Issuer is an external identity provider. An empty Name means none.
type Issuer struct {
	// Name is the iss claim of its tokens. Their aud claim must contain Audience, which defaults to
	// Web.ClientID. The Audience "*" accepts any.
	Name, Audience string
	// Keys is a file or URL of its key set.
	Keys string
	// UserClaim and DeviceClaim are the claims that hold the user and the device.
	UserClaim, DeviceClaim string
	// KeysMaxStale is how long the last key set stays in use while reloading fails.
	KeysMaxStale time.Duration
	// UserID says how UserClaim becomes a user id; see auth.Issuer.
	UserID string
}

// Webhook decides who may register when Registration is "webhook".
type Webhook struct{ URL, SecretFile string }

// RegistrationMode returns Registration if it is set. The default is "invite", or "open" with an
// external issuer, because the issuer then decides who has an account.
func (n Node) RegistrationMode() string {
	if n.Issuer.Name != "" {
		return cmp.Or(n.Registration, "open")
	}
	return cmp.Or(n.Registration, "invite")
}

// checkAccounts checks the registration and issuer settings.
func (c Config) checkAccounts(check func(ok bool, settings, problem string, args ...any)) {
	modes := map[string]bool{"open": true, "invite": true, "closed": true, "webhook": true}
	check(modes[c.RegistrationMode()], "registration", "%q is none of open, invite, closed, webhook", c.Registration)

	asked := c.Registration == "webhook"
	check(!asked || c.Webhook.URL != "", "registration,registration-webhook", "a webhook URL is needed when registration is webhook")
	check(!asked || c.Webhook.SecretFile != "", "registration,registration-webhook-secret-file", "a file with a secret is needed when registration is webhook")
	check(asked || c.Webhook == Webhook{}, "registration,registration-webhook,registration-webhook-secret-file", "a webhook is configured, but registration is %s; set it to webhook, which `rookery ctl setting` can override", c.RegistrationMode())

	i := c.Issuer
	if i.Name == "" {
		check(i.Keys == "", "issuer,issuer-keys", "keys are given, but no issuer")
		check(i.Audience == "", "issuer,issuer-audience", "an audience is given, but no issuer")
		check(c.Web.ClientID+c.Web.LoginParameters == "", "issuer,issuer-client-id,issuer-login-parameters", "a login is configured, but no issuer")
		check(c.Web.ClientSecretFile == "", "issuer,issuer-client-secret-file", "a client secret is given, but no issuer")
		return
	}
	check(i.Name != OwnIssuer, "issuer", "%q is the issuer of Rookery's own tokens", OwnIssuer)
	check(c.RegistrationMode() == "open", "registration,issuer", "%s cannot be used with an external issuer: accounts are created on first use", c.Registration)
	check(i.Keys != "", "issuer,issuer-keys", "a file or URL is needed when issuer is set")
	if keyset.IsURL(i.Keys) {
		_, err := callout.Parse(i.Keys)
		check(err == nil, "issuer-keys", "%v", err)
	}
	if c.Web.ClientID != "" {
		_, err := callout.Parse(i.Name)
		check(err == nil, "issuer,issuer-client-id", "the web app logs in at the issuer's URL: %v", err)
	}
	if c.Web.ClientSecretFile != "" {
		_, err := callout.Parse(i.Name)
		check(err == nil, "issuer,issuer-client-secret-file", "the node finds the token endpoint at the issuer's URL: %v", err)
		check(c.webClientID() != "", "issuer-client-id,issuer-client-secret-file", "a client secret is given, but no client id")
	}
	check(i.UserClaim != "" && i.DeviceClaim != "", "issuer-user-claim,issuer-device-claim", "a name is needed")
	err := auth.CheckClaims(i.UserClaim, i.DeviceClaim)
	check(err == nil, "issuer-user-claim,issuer-device-claim", "%v", err)
	check(i.KeysMaxStale > 0, "issuer-keys-max-age", "%v is not above 0", i.KeysMaxStale)
}

// Audience is what the issuer's tokens must have in their aud claim.
func (c Config) Audience() string { return cmp.Or(c.Issuer.Audience, c.Web.ClientID) }

func checkCallout(url string) error {
	_, err := callout.Parse(url)
	return err
}

func isNoFile(keys string) error {
	if !strings.Contains(keys, "://") {
		return errors.New("a file cannot be set for the whole cluster; give a URL, or restart each node with its own file")
	}
	return nil
}

func readKeySet(path string) (*keyset.Source, error) {
	return keyset.New(context.Background(), keyset.Config{From: path})
}
