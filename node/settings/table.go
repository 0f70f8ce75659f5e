package settings

import (
	"log/slog"
	"net/netip"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/transport/admin"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/session"
)

// Config holds the values of all settings.
type Config struct {
	Node      node.Config
	LogLevel  slog.Level
	LogFormat string
	// File is the configuration file that was read, or empty.
	File string
}

// Default returns the configuration with no setting given.
func Default() Config {
	c := Config{Node: node.DefaultConfig(), LogFormat: "text"}
	c.Node.Data, c.Node.Listen, c.Node.Admin = "./data", "127.0.0.1:8080", "127.0.0.1:9090"
	return c
}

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

// Setting is one row of the table.
type Setting struct {
	// Name is the flag and the YAML key, in lower case with hyphens.
	Name string
	// Scope says whose the setting is.
	Scope Scope
	// Doc describes the setting for an operator, without the final period. Its
	// first sentence must make sense alone.
	Doc string

	kind      kind
	notInFile bool // only a flag or a variable can set it
}

// Topic is a titled section of the table.
type Topic struct {
	Title    string
	Settings []Setting
}

// Topics returns the table of settings. The package comment explains how to add one.
func Topics() []Topic {
	return []Topic{
		{"Configuration file", general()},
		{"Addresses", addresses()},
		{"TLS and proxies", append(tlsAndProxies(), acme()...)},
		{"Cluster", append(joining(), cluster()...)},
		{"Forming a cluster", bootstrap()},
		{"Accounts", accounts()},
		{"Rules for users", userRules()},
		{"Connections", connections()},
		{"Limits", rates()},
		{"Storage", storage()},
		{"Media", media()},
		{"Backups", backups()},
		{"Push", pushServices()},
		{"Web app and calls", web()},
		{"Webhooks", webhooks()},
		{"Logging", logging()},
	}
}

// Settings returns the settings of all topics, in order.
func Settings() []Setting {
	var all []Setting
	for _, t := range Topics() {
		all = append(all, t.Settings...)
	}
	return all
}

func general() []Setting {
	return []Setting{{
		Name: "config", Scope: Machine, Doc: "YAML configuration file", notInFile: true,
		kind: file(func(c *Config) *string { return &c.File }),
	}}
}

func addresses() []Setting {
	return []Setting{{
		Name: "listen", Scope: Machine, Doc: "Address for WebSocket and REST clients. Port 0 picks a free port",
		kind: address(func(c *Config) *string { return &c.Node.Listen }, "an address such as 127.0.0.1:8080", noPath),
	}, {
		Name: "admin", Scope: Machine, Doc: "Address or Unix socket for metrics, pprof and the admin API. Keep it on loopback or a socket, unless admin-token-file and admin-tls-cert are both set",
		kind: path(respelled(address(func(c *Config) *string { return &c.Node.Admin }, "an address such as 127.0.0.1:9090, or a path with a /", isPath), admin.Address)),
	}, {
		Name: "admin-token-file", Scope: Machine, Doc: "Token of at least 16 characters that the admin address then wants, except on the probes (see docs/operators/admin.md). Read at start",
		kind: file(func(c *Config) *string { return &c.Node.AdminLock.TokenFile }),
	}, {
		Name: "admin-tls-cert", Scope: Machine, Doc: "Certificate chain (PEM) that turns on TLS for the admin address. Reloaded when it changes",
		kind: file(func(c *Config) *string { return &c.Node.AdminLock.TLSCert }),
	}, {
		Name: "admin-tls-key", Scope: Machine, Doc: "Private key (PEM) of admin-tls-cert",
		kind: file(func(c *Config) *string { return &c.Node.AdminLock.TLSKey }),
	}, {
		Name: "admin-host", Scope: Machine, Doc: "Host names that an admin address on loopback answers to, besides admin, localhost and IP addresses. Other names are refused, against DNS rebinding",
		kind: list(func(c *Config) *[]string { return &c.Node.AdminHosts }, hostName()),
	}, {
		Name: "metrics-listen", Scope: Machine, Doc: "Address that serves only /metrics, /healthz, /readyz and /servingz, for scrapers and probes on other machines. It has no TLS and no authentication",
		kind: address(func(c *Config) *string { return &c.Node.MetricsListen }, "an address such as 0.0.0.0:9091", isEmpty),
	}, {
		Name: "public-url", Scope: Machine, Doc: "WebSocket URL that clients are given for this node. One without a path gets /v1/ws. If empty, this node gives the host that the client used, and other nodes give this node's listen address",
		kind: respelled(endpoint(func(c *Config) *string { return &c.Node.PublicURL }, "a URL such as wss://chat.example.org/v1/ws", "ws", "wss"), publicURL),
	}, {
		Name: "cors-origin", Scope: Service, Doc: "Web origins that may call the REST API. * allows all",
		kind: list(func(c *Config) *[]string { return &c.Node.Origins }, webOrigin()),
	}, {
		Name: "ws-echo", Scope: Machine, Doc: "Serve the echo endpoint GET /v1/ws/echo, for conformance and latency tests",
		kind: boolean(func(c *Config) *bool { return &c.Node.Echo }),
	}}
}

func tlsAndProxies() []Setting {
	return []Setting{{
		Name: "tls-cert", Scope: Machine, Doc: "PEM certificate, which turns on TLS for clients. Reloaded when it changes",
		kind: file(func(c *Config) *string { return &c.Node.TLSCert }),
	}, {
		Name: "tls-key", Scope: Machine, Doc: "Private key for tls-cert. Reloaded with it",
		kind: file(func(c *Config) *string { return &c.Node.TLSKey }),
	}, {
		Name: "tls-records", Scope: Machine, Doc: "What protects the records of TLS 1.3 WebSockets on Linux. compact is the node's own code. library is Go's crypto/tls, which takes 3 kB more for each connection",
		kind: choice(func(c *Config) *string { return &c.Node.TLSRecords }, "compact", "library"),
	}, {
		Name: "trusted-proxies", Scope: Machine, Doc: "HTTP proxies whose X-Forwarded-For and X-Forwarded-Proto give the client's address and scheme",
		kind: list(func(c *Config) *[]netip.Prefix { return &c.Node.Conns.TrustedProxies }, network()),
	}, {
		Name: "proxy-protocol-from", Scope: Machine, Doc: "Trusted TCP proxies. Their connections must begin with a PROXY v1 or v2 header, which gives the client's address",
		kind: list(func(c *Config) *[]netip.Prefix { return &c.Node.Conns.Proxies }, network()),
	}}
}

func cluster() []Setting {
	place := func(c *Config) *node.ClusterConfig { return &c.Node.Place }
	return []Setting{{
		Name: "gossip", Scope: Machine, Doc: "UDP and TCP address for cluster discovery. Beyond loopback it requires credentials (see docs/operators/certificates.md). If empty, a node with join or peer picks a free loopback port; any other node runs alone",
		kind: address(func(c *Config) *string { return &place(c).Gossip }, "an IP:port such as 127.0.0.1:7946", isEmpty),
	}, {
		Name: "peer", Scope: Machine, Doc: "Address for links between nodes. If empty, the port after gossip's in a cluster made with init-cluster and join-token, and otherwise a free port on the gossip host",
		kind: address(func(c *Config) *string { return &place(c).Peer }, "an IP:port such as 127.0.0.1:7947", isEmpty),
	}, {
		Name: "advertise", Scope: Machine, Doc: "Host at which other nodes reach gossip and peer. If empty, the host in those addresses",
		kind: text(func(c *Config) *string { return &place(c).Advertise }, "a host"),
	}, {
		Name: "join", Scope: Machine, Doc: "Gossip addresses of the cluster to join. They may include this node's own. With this set, the node creates a cluster only with bootstrap-expect",
		kind: list(func(c *Config) *[]string { return &place(c).Join }, hostPort()),
	}, {
		Name: "roles", Scope: Machine, Doc: "A data node stores users and messages; a gateway accepts clients",
		kind: list(func(c *Config) *[]string { return &place(c).Roles }, word("a list of data, gateway", control.RoleData, control.RoleGateway)),
	}, {
		Name: "zone", Scope: Machine, Doc: "Failure domain, such as a rack. Replicas are spread across zones",
		kind: text(func(c *Config) *string { return &place(c).Zone }, "up to 64 bytes"),
	}, {
		Name: "standby", Scope: Machine, Doc: "Keep replicas and vote, but hand leadership to another replica whenever one can take it. For a data node in a far region (see docs/operators/regions.md)",
		kind: boolean(func(c *Config) *bool { return &place(c).Standby }),
	}, {
		Name: "cluster-secret-file", Scope: Machine, Doc: "Secret shared by all nodes, from which each derives the gossip key and its certificate. At least 32 random characters, as from openssl rand -base64 32",
		kind: file(func(c *Config) *string { return &place(c).SecretFile }),
	}, {
		Name: "cluster-key", Scope: Machine, Doc: "Gossip encryption key shared by all nodes: 32 bytes in base64, from rookery tls init",
		kind: file(func(c *Config) *string { return &place(c).Key }),
	}, {
		Name: "node-cert", Scope: Machine, Doc: "This node's PEM certificate, from rookery tls node. If empty, the files in the data directory's tls folder are used",
		kind: file(func(c *Config) *string { return &place(c).Cert }),
	}, {
		Name: "node-key", Scope: Machine, Doc: "Private key for node-cert",
		kind: file(func(c *Config) *string { return &place(c).CertKey }),
	}, {
		Name: "node-ca", Scope: Machine, Doc: "The cluster's CA certificate",
		kind: file(func(c *Config) *string { return &place(c).CA }),
	}, {
		Name: "replace-after", Scope: Service, Doc: "Downtime after which a node's replicas move to other nodes, if there are enough. 0 means never",
		kind: scalar(func(c *Config) *time.Duration { return &place(c).ReplaceAfter }, least(duration(), 0)),
	}}
}

func accounts() []Setting {
	return []Setting{{
		Name: "registration", Scope: Service, Doc: "Who may register an account. webhook calls registration-webhook. If empty, it is invite, but open on a node that listens only on loopback, without TLS, a proxy or public-url",
		kind: optionalChoice(func(c *Config) *string { return &c.Node.Registration }, "open", "invite", "closed", "webhook"),
	}, {
		Name: "registration-webhook", Scope: Service, Doc: "Service that approves registrations (see docs/reference/accounts.md). http only on loopback",
		kind: receiver(func(c *Config) *string { return &c.Node.Webhook.URL }),
	}, {
		Name: "registration-webhook-secret-file", Scope: ServiceFile, Doc: "Secret that signs webhook requests: whsec_ and base64. A change applies within a second",
		kind: file(func(c *Config) *string { return &c.Node.Webhook.SecretFile }),
	}, {
		Name: "issuer", Scope: Service, Doc: "The iss claim of an external identity provider (see docs/operators/identity-providers.md). Its tokens replace registration and passwords",
		kind: text(func(c *Config) *string { return &c.Node.Issuer.Name }, "a string"),
	}, {
		Name: "issuer-audience", Scope: Service, Doc: "Required aud claim. If empty, it is issuer-client-id. * accepts the issuer's tokens for any service",
		kind: text(func(c *Config) *string { return &c.Node.Issuer.Audience }, "a string"),
	}, {
		Name: "issuer-keys", Scope: Service, Doc: "The issuer's key set (JWKS), reloaded periodically. http only on loopback",
		kind: path(text(func(c *Config) *string { return &c.Node.Issuer.Keys }, "a file or URL")),
	}, {
		Name: "issuer-keys-max-age", Scope: Service, Doc: "How long the last key set stays valid while reloads fail",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.Issuer.KeysMaxStale }, positive(duration())),
	}, {
		Name: "issuer-user-claim", Scope: Service, Doc: "Claim that holds the user id",
		kind: required(func(c *Config) *string { return &c.Node.Issuer.UserClaim }, "a claim name"),
	}, {
		Name: "issuer-user-id", Scope: Service, Doc: "How that claim becomes a user id: as it is, hashed, or hashed only if it is not a valid id (see docs/reference/accounts.md)",
		kind: choice(func(c *Config) *string { return &c.Node.Issuer.UserID }, auth.UserIDClaim, auth.UserIDHash, auth.UserIDHashIfNeeded),
	}, {
		Name: "issuer-device-claim", Scope: Service, Doc: "Optional claim that holds the device id",
		kind: required(func(c *Config) *string { return &c.Node.Issuer.DeviceClaim }, "a claim name"),
	}, {
		Name: "issuer-client-id", Scope: Service, Doc: "The web app's client id at the issuer. If empty, it is issuer-audience",
		kind: text(func(c *Config) *string { return &c.Node.Web.ClientID }, "a string"),
	}, {
		Name: "issuer-client-secret-file", Scope: ServiceFile, Doc: "The web app's client secret, for a provider that wants one. It never reaches the browser. Read at start",
		kind: file(func(c *Config) *string { return &c.Node.Web.ClientSecretFile }),
	}, {
		Name: "issuer-login-parameters", Scope: Service, Doc: "Further parameters of the web app's authorization request, such as scope=openid+chat&audience=rookery",
		kind: text(func(c *Config) *string { return &c.Node.Web.LoginParameters }, "a URL's query"),
	}, {
		Name: "directory", Scope: Service, Doc: "Let every user search all accounts by name (see docs/reference/contacts.md)",
		kind: boolean(func(c *Config) *bool { return &c.Node.Directory }),
	}, {
		Name: "token-life", Scope: Service, Doc: "Lifetime of a token, in whole seconds",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.TokenLife }, positive(duration())),
	}, {
		Name: "invite-life", Scope: Service, Doc: "Lifetime of an invitation",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.InviteLife }, within(duration(), time.Minute, control.InviteLifeMax)),
	}, {
		Name: "password-workers", Scope: Machine, Doc: "Concurrent password hashes, each using 7 MiB and a core. A worker pauses after a wrong password, and for 75% of the time in a flood",
		kind: scalar(func(c *Config) *int { return &c.Node.PasswordWorkers }, within(number[int](), 1, 1024)),
	}, {
		Name: "rate-login", Scope: Service, Doc: "Registrations and logins per IP address and per user",
		kind: rate(func(c *Config) *session.Rate { return &c.Node.Login }),
	}}
}

func connections() []Setting {
	sessions := func(c *Config) *session.Config { return &c.Node.Session }
	return []Setting{{
		Name: "max-connections", Scope: Machine, Doc: "Open connections, capped by the file descriptor limit. 0 means that cap",
		kind: scalar(func(c *Config) *int { return &c.Node.Connections }, least(number[int](), 0)),
	}, {
		Name: "unauthenticated-per-address", Scope: Machine, Doc: "Connections per IP address that have not sent hello yet. A new one replaces the oldest",
		kind: scalar(func(c *Config) *int { return &c.Node.Conns.Unauthenticated }, least(number[int](), 1)),
	}, {
		Name: "handshakes-per-address", Scope: Machine, Doc: "Concurrent WebSocket handshakes per IP address",
		kind: scalar(func(c *Config) *int { return &c.Node.Conns.Handshakes }, least(number[int](), 1)),
	}, {
		Name: "failures-per-address", Scope: Machine, Doc: "Failed connections per IP address before each new one without a valid token in its header is delayed by 1s. A protocol violation counts as 4, a rejected request as 1/16. The count drains in 30s",
		kind: scalar(func(c *Config) *int { return &c.Node.Conns.FailedAttempts }, least(number[int](), 1)),
	}, {
		Name: "accept-rate", Scope: Machine, Doc: "New connections accepted per second while established clients are sending. The rest queue by subnet; subnets without a queue share an extra 25%. Unless you set it, the rate rises for clients with a valid token while the node has spare capacity",
		kind: scalar(func(c *Config) *int { return &c.Node.Conns.AcceptRate }, least(number[int](), 1)),
	}, {
		Name: "handshake-timeout", Scope: Machine, Doc: "Time for a client to receive the handshake response",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.Conns.Handshake }, within(duration(), time.Second, time.Hour)),
	}, {
		Name: "hello-timeout", Scope: Machine, Doc: "Time from the handshake to a complete hello",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.HelloTimeout }, within(duration(), time.Second, time.Hour)),
	}, {
		Name: "message-timeout", Scope: Machine, Doc: "Time from the first to the last byte of a client's message",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.Conns.Partial }, within(duration(), time.Second, time.Hour)),
	}, {
		Name: "slow-consumer-timeout", Scope: Machine, Doc: "A client with over 256 KiB unread is closed (4001) if it reads less than 16 KiB in this time",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.Conns.Slow }, within(duration(), time.Second, time.Hour)),
	}, {
		Name: "unfinished-memory", Scope: Machine, Doc: "Total memory for partly received messages. Above it, the connections with the oldest ones are closed (1013)",
		kind: scalar(func(c *Config) *int { return &c.Node.Conns.Unfinished }, within(size[int](), 4<<20, 1<<30)),
	}, {
		Name: "unread-memory", Scope: Machine, Doc: "Total memory for output that clients have not read. Above it, the longest-waiting connections are closed (4001)",
		kind: scalar(func(c *Config) *int { return &c.Node.Conns.Unread }, within(size[int](), 4<<20, 1<<30)),
	}, {
		Name: "heartbeat", Scope: Machine, Doc: "Heartbeat interval unless the client requests one. A client that is silent for two intervals is disconnected",
		kind: scalar(func(c *Config) *time.Duration { return &sessions(c).Heartbeat }, within(duration(), time.Second, day)),
	}, {
		Name: "heartbeat-min", Scope: Machine, Doc: "Shortest interval that a client may request",
		kind: scalar(func(c *Config) *time.Duration { return &sessions(c).HeartbeatMin }, within(duration(), time.Second, day)),
	}, {
		Name: "heartbeat-max", Scope: Machine, Doc: "Longest interval that a client may request",
		kind: scalar(func(c *Config) *time.Duration { return &sessions(c).HeartbeatMax }, within(duration(), time.Second, day)),
	}, {
		Name: "drain-timeout", Scope: Machine, Doc: "Longest graceful shutdown: redirect clients, finish requests, close storage. 0 means 15s, and up to 30m if redirecting takes that long or the other nodes are full",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.DrainTimeout }, least(duration(), 0)),
	}}
}

const day = 24 * time.Hour

func rates() []Setting {
	perDevice := func(c *Config) *session.Limits { return &c.Node.Session.Limits }
	return []Setting{{
		Name: "rate-sends", Scope: Service, Doc: "Messages per device",
		kind: rate(func(c *Config) *session.Rate { return &perDevice(c).Sends }),
	}, {
		Name: "rate-frames", Scope: Service, Doc: "Frames of any kind per device",
		kind: rate(func(c *Config) *session.Rate { return &perDevice(c).Frames }),
	}, {
		Name: "rate-hello", Scope: Service, Doc: "New sessions per device. Above it, hello gets rate_limited",
		kind: rate(func(c *Config) *session.Rate { return &perDevice(c).Hellos }),
	}, {
		Name: "rate-typing", Scope: Service, Doc: "Typing frames per device",
		kind: rate(func(c *Config) *session.Rate { return &perDevice(c).Typing }),
	}, {
		Name: "rate-watch", Scope: Service, Doc: "Watch frames per device",
		kind: rate(func(c *Config) *session.Rate { return &perDevice(c).Watch }),
	}, {
		Name: "rate-signals", Scope: Service, Doc: "Signals and drafts per device",
		kind: rate(func(c *Config) *session.Rate { return &perDevice(c).Signals }),
	}, {
		Name: "rate-requests", Scope: Service, Doc: "Authenticated REST requests per device. Getting a token or changing a profile or block counts as 8",
		kind: rate(func(c *Config) *session.Rate { return &c.Node.Requests }),
	}, {
		Name: "rate-server", Scope: Service, Doc: "Requests to the server API per API key, on this node",
		kind: rate(func(c *Config) *session.Rate { return &c.Node.ServerRequests }),
	}, {
		Name: "concurrent-requests", Scope: Machine, Doc: "Concurrent REST requests, not counting long polls. Further ones get unavailable",
		kind: scalar(func(c *Config) *int { return &c.Node.ConcurrentRequests }, least(number[int](), 1)),
	}, {
		Name: "concurrent-polls", Scope: Machine, Doc: "Concurrent long polls",
		kind: scalar(func(c *Config) *int { return &c.Node.Polls }, least(number[int](), 1)),
	}, {
		Name: "concurrent-streams", Scope: Machine, Doc: "Concurrent server-sent event streams",
		kind: scalar(func(c *Config) *int { return &c.Node.Streams }, least(number[int](), 1)),
	}, {
		Name: "streams-per-address", Scope: Machine, Doc: "Concurrent server-sent event streams per IP address",
		kind: scalar(func(c *Config) *int { return &c.Node.StreamsPerAddress }, least(number[int](), 1)),
	}, {
		Name: "in-flight", Scope: Machine, Doc: "Unanswered sends per connection. At the limit the server stops reading it",
		kind: scalar(func(c *Config) *int { return &perDevice(c).InFlight }, within(number[int](), 1, 65536)),
	}, {
		Name: "in-flight-per-conversation", Scope: Machine, Doc: "Unanswered sends per connection and conversation",
		kind: scalar(func(c *Config) *int { return &perDevice(c).InFlightPerConversation }, within(number[int](), 1, 65536)),
	}, {
		Name: "mailbox-entries", Scope: Service, Doc: "Entries per mailbox. Beyond it, those that one device has acked are dropped for the others; then sends get mailbox_full. One sender may use a quarter. Copies of the user's own sends have a second quota of this size. Large mailboxes load slowly",
		kind: scalar(func(c *Config) *int { return &c.Node.MailboxEntries }, within(number[int](), 4, 1_000_000)),
	}, {
		Name: "mailbox-size", Scope: Service, Doc: "Bytes per mailbox, with the same rules",
		kind: scalar(func(c *Config) *int { return &c.Node.MailboxBytes }, within(size[int](), 2<<20, 1<<30)),
	}, {
		Name: "history-quota", Scope: Service, Doc: "Bytes of history in one user's direct chats, or in one group. Beyond it, each new message displaces as many old bytes. Chats in which the user has never written have a second quota of this size",
		kind: scalar(func(c *Config) *int64 { return &c.Node.HistoryQuota }, historyQuota()),
	}, {
		Name: "group-members", Scope: Service, Doc: "Members per group. Lowering it removes nobody",
		kind: scalar(func(c *Config) *int { return &c.Node.GroupMembers }, within(number[int](), 1, limits.GroupMembersMax)),
	}, {
		Name: "group-deliveries", Scope: Service, Doc: "Deliveries per second and group, counted as messages times members. Further sends get rate_limited",
		kind: scalar(func(c *Config) *int { return &c.Node.GroupDeliveries }, least(number[int](), 1)),
	}}
}

func storage() []Setting {
	return []Setting{{
		Name: "data", Scope: Machine, Doc: "Directory for all stored data",
		kind: path(required(func(c *Config) *string { return &c.Node.Data }, "a directory")),
	}, {
		Name: "shards", Scope: Service, Doc: "Number of shards of a new cluster. To change it later, restore a backup with --shards (see docs/reference/backups.md)",
		kind: scalar(func(c *Config) *uint32 { return &c.Node.Shards }, within(number[uint32](), 1, node.MaxShards)),
	}, {
		Name: "loops", Scope: Machine, Doc: "Number of event loops. 0 means one for every two cores, up to 8. How many of them own shards is fixed when the data directory is created (see docs/operators/capacity.md)",
		kind: scalar(func(c *Config) *int { return &c.Node.Loops }, within(number[int](), 0, limits.Loops)),
	}, {
		Name: "time-to-live", Scope: Service, Doc: "How long a message waits for delivery, and how long a device may stay offline",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.TimeToLive }, least(duration(), time.Millisecond)),
	}, {
		Name: "history", Scope: Service, Doc: "How long delivered messages are kept. The cluster stores it: it starts or grows once every data node has the value, and only rookery ctl setting set shortens it",
		kind: quoted(scalar(func(c *Config) *time.Duration { return &c.Node.History }, retention())),
	}, {
		Name: "erase-within", Scope: Service, Doc: "How long acked messages and deleted accounts may stay on disk. A node that is in use erases them twice in this time",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.EraseWithin }, least(duration(), time.Second)),
	}, {
		Name: "checkpoint-every", Scope: Machine, Doc: "Interval between checkpoints, which shorten log replay at a restart",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.CheckpointEvery }, positive(duration())),
	}, {
		Name: "checkpoint-memory", Scope: Machine, Doc: "Changes in memory that trigger a checkpoint. At four times this, sends are refused until it completes",
		kind: scalar(func(c *Config) *int { return &c.Node.CheckpointBytes }, within(size[int](), 1<<20, 256<<20)),
	}, {
		Name: "checkpoint-log", Scope: Machine, Doc: "Log growth that triggers a checkpoint",
		kind: scalar(func(c *Config) *int { return &c.Node.CheckpointLog }, within(size[int](), 1<<20, 1<<30)),
	}, {
		Name: "disk-reserve", Scope: Machine, Doc: "Disk space that checkpoints leave free. With less, the node runs on its log and reports it in /readyz",
		kind: scalar(func(c *Config) *int64 { return &c.Node.DiskReserve }, within(size[int64](), 1<<20, 1<<40)),
	}, {
		Name: "row-cache", Scope: Machine, Doc: "Memory for the rows of users and groups that have chatted lately, so that waking them reads no disk",
		kind: scalar(func(c *Config) *int64 { return &c.Node.RowCache }, within(size[int64](), 1<<20, 1<<40)),
	}, {
		Name: "hibernate-after", Scope: Machine, Doc: "How long an idle user stays in memory after a conversation (1s after only a connect or disconnect)",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.IdleActor }, within(duration(), 10*time.Millisecond, day)),
	}}
}

func logging() []Setting {
	return []Setting{{
		Name: "log-level", Scope: Machine, Doc: "Minimum severity to log",
		kind: level(func(c *Config) *slog.Level { return &c.LogLevel }),
	}, {
		Name: "log-format", Scope: Machine, Doc: "Format of the log on standard error",
		kind: choice(func(c *Config) *string { return &c.LogFormat }, "text", "json"),
	}}
}
