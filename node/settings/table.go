package settings

import (
	"log/slog"
	"sync"
	"time"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/admin"
)

// Scope says whether a setting belongs to one machine or to the whole service.
type Scope string

const (
	// Machine marks addresses, paths, memory and other things that each node has for itself.
	Machine Scope = "machine"
	// Service marks what a node takes from its cluster unless it states it: see package service.
	Service Scope = "service"
	// ServiceFile marks a file that the service needs. Its path is the machine's.
	ServiceFile Scope = "service file"
)

// Topic is a titled section of the table.
type Topic struct {
	Title    string
	Settings []Setting
}

// Topics returns the table of settings. The package comment explains how to add one.
func Topics() []Topic {
	return []Topic{
		{"Configuration file", generalRows()},
		{"Addresses", addressRows()},
		{"TLS and proxies", append(tlsRows(), acmeRows()...)},
		{"Cluster", append(joiningRows(), clusterRows()...)},
		{"Forming a cluster", bootstrapRows()},
		{"Accounts", accountRows()},
		{"Rules for users", ruleRows()},
		{"Connections", connectionRows()},
		{"Limits", rateRows()},
		{"Storage", storageRows()},
		{"Media", mediaRows()},
		{"Backups", backupRows()},
		{"Push", pushRows()},
		{"Web app and calls", webRows()},
		{"Webhooks", webhookRows()},
		{"Logging", loggingRows()},
	}
}

func generalRows() []Setting {
	return []Setting{{
		Name: "config", Scope: Machine, Doc: "Path of the YAML configuration file", notInFile: true,
		kind: file(func(c *Config) *string { return &c.File }),
	}}
}

func addressRows() []Setting {
	return []Setting{{
		Name: "listen", Scope: Machine, Doc: "Address for WebSocket and REST clients. Port 0 picks a free port",
		kind: address(func(c *Config) *string { return &c.Listen }, "an address such as 127.0.0.1:8080", noPath),
	}, {
		Name: "admin", Scope: Machine, Doc: "Address or Unix socket for metrics, pprof and the admin API. Use a loopback address or a socket. For any other address, also set both admin-token-file and admin-tls-cert",
		kind: path(respelled(address(func(c *Config) *string { return &c.Admin }, "an address such as 127.0.0.1:9090, or a socket path containing a /", isPath), admin.Address)),
	}, {
		Name: "admin-token-file", Scope: Machine, Doc: "File with a token of at least 16 characters. If set, every request to the admin address must include the token, except for the health probes (see docs/operators/admin.md). The file is read at startup",
		kind: file(func(c *Config) *string { return &c.AdminLock.TokenFile }),
	}, {
		Name: "admin-tls-cert", Scope: Machine, Doc: "Certificate chain (PEM) for the admin address. Setting it enables TLS on that address. The file is reloaded when it changes",
		kind: file(func(c *Config) *string { return &c.AdminLock.TLSCert }),
	}, {
		Name: "admin-tls-key", Scope: Machine, Doc: "Private key (PEM) for admin-tls-cert",
		kind: file(func(c *Config) *string { return &c.AdminLock.TLSKey }),
	}, {
		Name: "admin-host", Scope: Machine, Doc: "Additional host names that the admin address accepts when it listens on loopback. IP addresses and the names `admin` and `localhost` are always accepted. Other names are refused, to prevent DNS rebinding",
		kind: list(func(c *Config) *[]string { return &c.AdminHosts }, hostName()),
	}, {
		Name: "metrics-listen", Scope: Machine, Doc: "Address that serves only /metrics, /healthz, /readyz and /servingz, for scrapers and probes on other machines. This address has no TLS and no authentication",
		kind: address(func(c *Config) *string { return &c.MetricsListen }, "an address such as 0.0.0.0:9091", isEmpty),
	}, {
		Name: "public-url", Scope: Machine, Doc: "WebSocket URL at which clients can reach this node. If the URL has no path, /v1/ws is appended. If the setting is empty, this node tells each client to use the host that the client connected to. In that case, other nodes use this node's `listen` address when they redirect clients to it",
		kind: respelled(endpoint(func(c *Config) *string { return &c.PublicURL }, "a URL such as wss://chat.example.org/v1/ws", "ws", "wss"), publicURL),
	}, {
		Name: "cors-origin", Scope: Service, Doc: "Web origins that may call the REST API. Use * to allow all origins",
		kind:   list(func(c *Config) *[]string { return &c.Origins }, webOrigin()),
		usedBy: gateways, safer: service.FewerOrigins, failsSafely: true,
	}, {
		Name: "ws-echo", Scope: Machine, Doc: "Serve the echo endpoint GET /v1/ws/echo, for conformance and latency tests",
		kind: boolean(func(c *Config) *bool { return &c.Echo }),
	}}
}

func loggingRows() []Setting {
	return []Setting{{
		Name: "log-level", Scope: Machine, Doc: "Minimum severity of the messages that are logged",
		kind: level(func(c *Config) *slog.Level { return &c.LogLevel }), isLive: true,
	}, {
		Name: "log-format", Scope: Machine, Doc: "Format of the log on standard error",
		kind: choice(func(c *Config) *string { return &c.LogFormat }, "text", "json"), byDefault: "text",
	}, {
		Name: "slow-send", Scope: Machine, Doc: "Latency threshold for logging slow sends. A send that takes longer is logged as `slow sends`, with the cause of the delay (see docs/reference/slow-sends.md)",
		kind: scalar(func(c *Config) *time.Duration { return &c.SlowSend }, within(duration(), time.Millisecond, time.Hour)), byDefault: limits.SlowSend, zero: isDefault, isLive: true,
	}}
}

// rows returns the settings of all topics, in order. The functions in a row cannot use the table.
var rows = sync.OnceValue(func() (all []*Setting) {
	for _, t := range Topics() {
		for _, s := range t.Settings {
			all = append(all, &s)
		}
	}
	return all
})

var rowsByName = sync.OnceValue(func() map[string]*Setting {
	all := map[string]*Setting{}
	for _, s := range rows() {
		all[s.Name] = s
	}
	return all
})

// row returns nil for a name that this version lacks.
func row(name string) *Setting { return rowsByName()[name] }

// Settings returns a copy of the rows.
func Settings() (all []Setting) {
	for _, s := range rows() {
		all = append(all, *s)
	}
	return all
}
