package settings

import (
	"time"

	"github.com/rookery-im/rookery/transport/api"
)

func web() []Setting {
	return []Setting{{
		Name: "web-app", Scope: Service, Doc: "Serve the web app at / of the listen address (see docs/operators/web-hosting.md). Turn it off with --web-app=false",
		kind: boolean(func(c *Config) *bool { return &c.Node.Web.App }),
	}, {
		Name: "web-app-name", Scope: Service, Doc: "The name that the web app shows in place of Rookery",
		kind: text(func(c *Config) *string { return &c.Node.Web.Name }, "a string"),
	}, {
		Name: "web-app-icon", Scope: ServiceFile, Doc: "The web app's icon: a square PNG of at least 192 pixels a side, and at most 1 MiB. Read at start",
		kind: file(func(c *Config) *string { return &c.Node.Web.IconFile }),
	}, {
		Name: "ice-servers", Scope: Service, Doc: "STUN and TURN servers that clients use for calls. Without any, a call connects only where the devices can reach each other directly",
		kind: list(func(c *Config) *[]string { return &c.Node.Web.ICEServers },
			form[string]{"a list of URLs such as stun:example.org or turn:example.org:3478", func(s string) (string, error) { return s, api.CheckICEServer(s) }, identity}),
	}, {
		Name: "turn-secret-file", Scope: ServiceFile, Doc: "Secret shared with the TURN servers: coturn's static-auth-secret. Read at start",
		kind: file(func(c *Config) *string { return &c.Node.Web.TURNSecretFile }),
	}, {
		Name: "turn-credential-life", Scope: Service, Doc: "Lifetime of a TURN credential",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.Web.TURNLife }, within(duration(), time.Minute, day)),
	}}
}
