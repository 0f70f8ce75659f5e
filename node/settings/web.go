package settings

import (
	"io"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/transport/api"
	"github.com/rookery-im/rookery/transport/webapp"
)

func webRows() []Setting {
	return []Setting{{
		Name: "web-app", Scope: Service, Doc: "Serve the web app at the root path of the listen address (see docs/operators/web-hosting.md). To disable the web app, pass --web-app=false",
		kind: boolean(func(c *Config) *bool { return &c.Web.App }), byDefault: true, zero: isOff,
		usedBy: gateways, safer: service.Smaller, failsSafely: true,
	}, {
		Name: "web-app-name", Scope: Service, Doc: "Product name that the web app shows instead of Rookery",
		kind:   text(func(c *Config) *string { return &c.Web.Name }, "a string"),
		usedBy: gateways, safer: service.Given, failsSafely: true,
	}, {
		Name: "web-app-icon", Scope: ServiceFile, Doc: "Icon of the web app. It must be a square PNG file of at least 192 by 192 pixels and at most 1 MiB. The file is read at startup",
		kind: file(func(c *Config) *string { return &c.Web.IconFile }), content: parsedBy(readIcon),
		usedBy: gateways, safer: service.Given,
		needed: by(gateways, "web-app-icon", when{Setting: "web-app", IsNot: "false"}),
	}, {
		Name: "ice-servers", Scope: Service, Doc: "STUN and TURN servers that clients use for calls. If the list is empty, a call connects only if the devices can reach each other directly",
		kind: list(func(c *Config) *[]string { return &c.Web.ICEServers },
			form[string]{"a list of URLs such as stun:example.org or turn:example.org:3478", func(s string) (string, error) { return s, api.CheckICEServer(s) }, identity}), isStrict: true,
		usedBy: gateways, safer: service.Given, failsSafely: true, isOn: func(c *Config) bool { return slices.ContainsFunc(c.Web.ICEServers, api.IsTURN) },
	}, {
		Name: "turn-secret-file", Scope: ServiceFile, Doc: "File with the secret that is shared with the TURN servers (static-auth-secret in coturn). The file is read at startup",
		kind: file(func(c *Config) *string { return &c.Web.TURNSecretFile }), content: checkCredential,
		feature: "ice-servers",
		needed:  by(gateways, "ice-servers", when{Setting: "ice-servers", Has: `"turn`}),
	}, {
		Name: "turn-credential-life", Scope: Service, Doc: "Lifetime of a TURN credential",
		kind: scalar(func(c *Config) *time.Duration { return &c.Web.TURNLife }, within(duration(), time.Minute, day)), byDefault: time.Hour, zero: isDefault,
		usedBy: gateways, safer: service.Smaller, failsSafely: true,
	}}
}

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
	// Name and IconFile replace the app's own name and icon.
	Name, IconFile string
	// ClientID is the app's id at the Issuer. The default is the issuer's Audience.
	ClientID string
	// ClientSecretFile holds the app's secret at the Issuer, if it has one. Only the node reads it.
	ClientSecretFile string
	// LoginParameters is a query that the app adds to its authorization request.
	LoginParameters string
}

func (c WebConfig) check(check func(ok bool, settings, problem string, args ...any)) {
	check(slices.ContainsFunc(c.ICEServers, api.IsTURN) == (c.TURNSecretFile != ""), "ice-servers,turn-secret-file", "set both a turn: or turns: server and its secret, or neither")
}

func (c Config) ServesWebApp() bool { return c.Web.App && c.Place.isGateway() }

func (c Config) WithWebApp(next http.Handler) (http.Handler, error) {
	if !c.ServesWebApp() {
		return next, nil
	}
	site, err := c.site()
	if err != nil {
		return nil, err
	}
	return webapp.New(webapp.Config{MediaURL: c.Media.PublicURL, Site: site}, next)
}

// site describes the server to the web app, and reads the icon.
func (c Config) site() (webapp.Site, error) {
	site := webapp.Site{Name: c.Web.Name, Directory: c.Directory, Login: c.webLogin()}
	if c.Web.IconFile == "" {
		return site, nil
	}
	var err error
	site.Icon, err = readIcon(c.Web.IconFile)
	return site, Blame("web-app-icon", err)
}

func readIcon(path string) (*webapp.Icon, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	data, err := io.ReadAll(io.LimitReader(f, webapp.MaxIconBytes+1))
	if err != nil {
		return nil, err
	}
	return webapp.ParseIcon(data)
}
