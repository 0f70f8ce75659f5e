package settings

import (
	"time"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/api"
	"github.com/rookery-im/rookery/transport/session"
)

func connectionRows() []Setting {
	sessions := func(c *Config) *session.Config { return &c.Session }
	return []Setting{{
		Name: "max-connections", Scope: Machine, Doc: "Open connections, capped by the file descriptor limit. 0 means that cap",
		kind: scalar(func(c *Config) *int { return &c.Connections }, least(number[int](), 0)),
	}, {
		Name: "unauthenticated-per-address", Scope: Machine, Doc: "Connections per IP address that have not sent hello yet. A new one replaces the oldest",
		kind: scalar(func(c *Config) *int { return &c.Conns.Unauthenticated }, least(number[int](), 1)),
	}, {
		Name: "handshakes-per-address", Scope: Machine, Doc: "Concurrent WebSocket handshakes per IP address",
		kind: scalar(func(c *Config) *int { return &c.Conns.Handshakes }, least(number[int](), 1)),
	}, {
		Name: "failures-per-address", Scope: Machine, Doc: "Failed connections per IP address before each new one without a valid token in its header is delayed by 1s. A protocol violation counts as 4, a rejected request as 1/16. The count drains in 30s",
		kind: scalar(func(c *Config) *int { return &c.Conns.FailedAttempts }, least(number[int](), 1)), formerName: "fruitless-per-address",
	}, {
		Name: "accept-rate", Scope: Machine, Doc: "New connections accepted per second while established clients are sending. The rest queue by subnet; subnets without a queue share an extra 25%. Unless you set it, the rate rises for clients with a valid token while the node has spare capacity",
		kind: scalar(func(c *Config) *int { return &c.Conns.AcceptRate }, least(number[int](), 1)), isLive: true, formerName: "newcomers",
	}, {
		Name: "handshake-timeout", Scope: Machine, Doc: "Time for a client to receive the handshake response",
		kind: scalar(func(c *Config) *time.Duration { return &c.Conns.Handshake }, within(duration(), time.Second, time.Hour)),
	}, {
		Name: "hello-timeout", Scope: Machine, Doc: "Time from the handshake to a complete hello",
		kind: scalar(func(c *Config) *time.Duration { return &c.HelloTimeout }, within(duration(), time.Second, time.Hour)), byDefault: limits.HelloTimeout, zero: isRefused,
	}, {
		Name: "message-timeout", Scope: Machine, Doc: "Time from the first to the last byte of a client's message",
		kind: scalar(func(c *Config) *time.Duration { return &c.Conns.Partial }, within(duration(), time.Second, time.Hour)),
	}, {
		Name: "slow-consumer-timeout", Scope: Machine, Doc: "A client with over 256 KiB unread is closed (4001) if it reads less than 16 KiB in this time",
		kind: scalar(func(c *Config) *time.Duration { return &c.Conns.Slow }, within(duration(), time.Second, time.Hour)),
	}, {
		Name: "unfinished-memory", Scope: Machine, Doc: "Total memory for partly received messages. Above it, the connections with the oldest ones are closed (1013)",
		kind: scalar(func(c *Config) *int { return &c.Conns.Unfinished }, within(size[int](), 4<<20, 1<<30)),
	}, {
		Name: "unread-memory", Scope: Machine, Doc: "Total memory for output that clients have not read. Above it, the longest-waiting connections are closed (4001)",
		kind: scalar(func(c *Config) *int { return &c.Conns.Unread }, within(size[int](), 4<<20, 1<<30)),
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
		kind: scalar(func(c *Config) *time.Duration { return &c.DrainTimeout }, least(duration(), 0)),
	}}
}

const day = 24 * time.Hour

func rateRows() []Setting {
	perDevice := func(c *Config) *session.Limits { return &c.Session.Limits }
	return []Setting{{
		Name: "rate-sends", Scope: Service, Doc: "Messages per device",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Sends }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-frames", Scope: Service, Doc: "Frames of any kind per device",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Frames }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-hello", Scope: Service, Doc: "New sessions per device. Above it, hello gets rate_limited",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Hellos }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-typing", Scope: Service, Doc: "Typing frames per device",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Typing }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-watch", Scope: Service, Doc: "Watch frames per device",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Watch }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-signals", Scope: Service, Doc: "Signals and drafts per device",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Signals }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-requests", Scope: Service, Doc: "Authenticated REST requests per device. Getting a token or changing a profile or block counts as 8",
		kind: rate(func(c *Config) *session.Rate { return &c.Requests }), byDefault: session.Rate{PerSecond: api.RequestsPerSecond, Burst: api.RequestsBurst}, zero: isRefused,
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-server", Scope: Service, Doc: "Requests to the server API per API key, on this node",
		kind: rate(func(c *Config) *session.Rate { return &c.ServerRequests }), byDefault: session.Rate{PerSecond: limits.ServerRate, Burst: limits.ServerBurst}, zero: isDefault,
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "concurrent-requests", Scope: Machine, Doc: "Concurrent REST requests, not counting long polls. Further ones get unavailable",
		kind: scalar(func(c *Config) *int { return &c.ConcurrentRequests }, least(number[int](), 1)), byDefault: api.Concurrent, zero: isRefused,
	}, {
		Name: "concurrent-polls", Scope: Machine, Doc: "Concurrent long polls",
		kind: scalar(func(c *Config) *int { return &c.Polls }, least(number[int](), 1)), byDefault: limits.Parked, zero: isRefused,
	}, {
		Name: "concurrent-streams", Scope: Machine, Doc: "Concurrent server-sent event streams",
		kind: scalar(func(c *Config) *int { return &c.Streams }, least(number[int](), 1)), byDefault: limits.Streams, zero: isRefused,
	}, {
		Name: "streams-per-address", Scope: Machine, Doc: "Concurrent server-sent event streams per IP address",
		kind: scalar(func(c *Config) *int { return &c.StreamsPerAddress }, least(number[int](), 1)), byDefault: limits.StreamsPerAddress, zero: isRefused,
	}, {
		Name: "in-flight", Scope: Machine, Doc: "Unanswered sends per connection. At the limit the server stops reading it",
		kind: scalar(func(c *Config) *int { return &perDevice(c).InFlight }, within(number[int](), 1, 65536)),
	}, {
		Name: "in-flight-per-conversation", Scope: Machine, Doc: "Unanswered sends per connection and conversation",
		kind: scalar(func(c *Config) *int { return &perDevice(c).InFlightPerConversation }, within(number[int](), 1, 65536)),
	}, {
		Name: "mailbox-entries", Scope: Service, Doc: "Entries per mailbox. Beyond it, those that one device has acked are dropped for the others; then sends get mailbox_full. One sender may use a quarter. Copies of the user's own sends have a second quota of this size. Large mailboxes load slowly",
		kind: scalar(func(c *Config) *int { return &c.MailboxEntries }, within(number[int](), 4, 1_000_000)), byDefault: limits.MailboxEntries,
		usedBy: dataNodes, safer: service.Larger, deletes: true,
	}, {
		Name: "mailbox-size", Scope: Service, Doc: "Bytes per mailbox, with the same rules",
		kind: scalar(func(c *Config) *int { return &c.MailboxBytes }, within(size[int](), 2<<20, 1<<30)), byDefault: limits.MailboxBytes,
		usedBy: dataNodes, safer: service.Larger, deletes: true,
	}, {
		Name: "history-quota", Scope: Service, Doc: "Bytes of history in one user's direct chats, or in one group. Beyond it, each new message displaces as many old bytes. Chats in which the user has never written have a second quota of this size",
		kind: scalar(func(c *Config) *int64 { return &c.HistoryQuota }, historyQuota()), byDefault: int64(limits.NoHistoryQuota),
		usedBy: dataNodes, safer: service.Larger, deletes: true,
	}, {
		Name: "group-members", Scope: Service, Doc: "Members per group. Lowering it removes nobody",
		kind: scalar(func(c *Config) *int { return &c.GroupMembers }, within(number[int](), 1, limits.GroupMembersMax)), byDefault: limits.GroupMembers, zero: isDefault, isStrict: true,
		usedBy: allNodes, safer: service.Smaller,
	}, {
		Name: "group-deliveries", Scope: Service, Doc: "Deliveries per second and group, counted as messages times members. Further sends get rate_limited",
		kind: scalar(func(c *Config) *int { return &c.GroupDeliveries }, least(number[int](), 1)), byDefault: limits.GroupDeliveries, zero: isDefault,
		usedBy: dataNodes, safer: service.Smaller,
	}}
}
