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
		Name: "max-connections", Scope: Machine, Doc: "Maximum number of open connections. The file descriptor limit caps this value. 0 means as many as the file descriptor limit allows",
		kind: scalar(func(c *Config) *int { return &c.Connections }, least(number[int](), 0)),
	}, {
		Name: "unauthenticated-per-address", Scope: Machine, Doc: "Maximum number of unauthenticated connections per IP address. These are connections that have not yet sent a hello frame. At the limit, a new connection replaces the oldest one",
		kind: scalar(func(c *Config) *int { return &c.Conns.Unauthenticated }, least(number[int](), 1)),
	}, {
		Name: "handshakes-per-address", Scope: Machine, Doc: "Maximum number of concurrent WebSocket handshakes per IP address",
		kind: scalar(func(c *Config) *int { return &c.Conns.Handshakes }, least(number[int](), 1)),
	}, {
		Name: "failures-per-address", Scope: Machine, Doc: "Number of failed connections after which an IP address is throttled. Each new connection from a throttled address is delayed by 1s, unless it presents a valid token in an HTTP header. A protocol violation counts as 4 failures, and a rejected request counts as 1/16 of a failure. The count decays to zero in 30s",
		kind: scalar(func(c *Config) *int { return &c.Conns.FailedAttempts }, least(number[int](), 1)), formerName: "fruitless-per-address",
	}, {
		Name: "accept-rate", Scope: Machine, Doc: "Maximum number of new connections that the node accepts per second. The limit applies only while connected clients are sending messages. Excess connections wait in one queue per subnet. An additional 25% of this rate is reserved for subnets whose queue is empty. If you do not set accept-rate and the node has spare capacity, clients with a valid token can connect at a higher rate",
		kind: scalar(func(c *Config) *int { return &c.Conns.AcceptRate }, least(number[int](), 1)), isLive: true, formerName: "newcomers",
	}, {
		Name: "handshake-timeout", Scope: Machine, Doc: "Time limit for sending the WebSocket handshake response to the client",
		kind: scalar(func(c *Config) *time.Duration { return &c.Conns.Handshake }, within(duration(), time.Second, time.Hour)),
	}, {
		Name: "hello-timeout", Scope: Machine, Doc: "Time limit for a client to send a complete hello frame after the handshake",
		kind: scalar(func(c *Config) *time.Duration { return &c.HelloTimeout }, within(duration(), time.Second, time.Hour)), byDefault: limits.HelloTimeout, zero: isRefused,
	}, {
		Name: "message-timeout", Scope: Machine, Doc: "Time limit for receiving one message from a client, from its first byte to its last",
		kind: scalar(func(c *Config) *time.Duration { return &c.Conns.Partial }, within(duration(), time.Second, time.Hour)),
	}, {
		Name: "slow-consumer-timeout", Scope: Machine, Doc: "Time limit for slow clients. If a client has more than 256 KiB of unread output, it must read at least 16 KiB within this time. Otherwise its connection is closed with code 4001",
		kind: scalar(func(c *Config) *time.Duration { return &c.Conns.Slow }, within(duration(), time.Second, time.Hour)),
	}, {
		Name: "unfinished-memory", Scope: Machine, Doc: "Memory limit for all partly received messages. Above the limit, the connections with the oldest partial messages are closed with code 1013",
		kind: scalar(func(c *Config) *int { return &c.Conns.Unfinished }, within(size[int](), 4<<20, 1<<30)),
	}, {
		Name: "unread-memory", Scope: Machine, Doc: "Memory limit for all output that clients have not yet read. Above the limit, the connections whose output has waited longest are closed with code 4001",
		kind: scalar(func(c *Config) *int { return &c.Conns.Unread }, within(size[int](), 4<<20, 1<<30)),
	}, {
		Name: "heartbeat", Scope: Machine, Doc: "Heartbeat interval for clients that do not request a specific interval. A client that sends nothing for two intervals is disconnected",
		kind: scalar(func(c *Config) *time.Duration { return &sessions(c).Heartbeat }, within(duration(), time.Second, day)),
	}, {
		Name: "heartbeat-min", Scope: Machine, Doc: "Shortest heartbeat interval that a client may request",
		kind: scalar(func(c *Config) *time.Duration { return &sessions(c).HeartbeatMin }, within(duration(), time.Second, day)),
	}, {
		Name: "heartbeat-max", Scope: Machine, Doc: "Longest heartbeat interval that a client may request",
		kind: scalar(func(c *Config) *time.Duration { return &sessions(c).HeartbeatMax }, within(duration(), time.Second, day)),
	}, {
		Name: "drain-timeout", Scope: Machine, Doc: "Time limit for a graceful shutdown, in which the node redirects clients, finishes requests and closes its storage. 0 means an automatic limit, which is normally 15s. If the node needs more time to redirect its clients, or the other nodes are full, the automatic limit grows to at most 30m",
		kind: scalar(func(c *Config) *time.Duration { return &c.DrainTimeout }, least(duration(), 0)),
	}}
}

const day = 24 * time.Hour

func rateRows() []Setting {
	perDevice := func(c *Config) *session.Limits { return &c.Session.Limits }
	return []Setting{{
		Name: "rate-sends", Scope: Service, Doc: "Rate limit for messages sent, per device",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Sends }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-frames", Scope: Service, Doc: "Rate limit for frames of any type, per device",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Frames }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-hello", Scope: Service, Doc: "Rate limit for new sessions, per device. Above the limit, the client's `hello` frame fails with the error `rate_limited`",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Hellos }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-typing", Scope: Service, Doc: "Rate limit for `typing` frames (typing indicators), per device",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Typing }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-watch", Scope: Service, Doc: "Rate limit for `watch` frames (presence subscriptions), per device",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Watch }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-signals", Scope: Service, Doc: "Rate limit per device for signals (such as call setup) and drafts (messages that are streamed while they are being written)",
		kind:   rate(func(c *Config) *session.Rate { return &perDevice(c).Signals }),
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-requests", Scope: Service, Doc: "Rate limit for authenticated REST requests, per device. A request that obtains a token, changes a profile or changes the block list counts as 8 requests",
		kind: rate(func(c *Config) *session.Rate { return &c.Requests }), byDefault: session.Rate{PerSecond: api.RequestsPerSecond, Burst: api.RequestsBurst}, zero: isRefused,
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "rate-server", Scope: Service, Doc: "Rate limit for server API requests, per API key. Each node enforces the limit separately",
		kind: rate(func(c *Config) *session.Rate { return &c.ServerRequests }), byDefault: session.Rate{PerSecond: limits.ServerRate, Burst: limits.ServerBurst}, zero: isDefault,
		usedBy: gateways, safer: service.Smaller,
	}, {
		Name: "concurrent-requests", Scope: Machine, Doc: "Maximum number of concurrent REST requests, excluding long polls. Additional requests fail with the error `unavailable`",
		kind: scalar(func(c *Config) *int { return &c.ConcurrentRequests }, least(number[int](), 1)), byDefault: api.Concurrent, zero: isRefused,
	}, {
		Name: "concurrent-polls", Scope: Machine, Doc: "Maximum number of concurrent long polls",
		kind: scalar(func(c *Config) *int { return &c.Polls }, least(number[int](), 1)), byDefault: limits.Parked, zero: isRefused,
	}, {
		Name: "concurrent-streams", Scope: Machine, Doc: "Maximum number of concurrent server-sent event streams",
		kind: scalar(func(c *Config) *int { return &c.Streams }, least(number[int](), 1)), byDefault: limits.Streams, zero: isRefused,
	}, {
		Name: "streams-per-address", Scope: Machine, Doc: "Maximum number of concurrent server-sent event streams per IP address",
		kind: scalar(func(c *Config) *int { return &c.StreamsPerAddress }, least(number[int](), 1)), byDefault: limits.StreamsPerAddress, zero: isRefused,
	}, {
		Name: "in-flight", Scope: Machine, Doc: "Maximum number of unanswered sends that one connection may have. At the limit, the server stops reading from the connection",
		kind: scalar(func(c *Config) *int { return &perDevice(c).InFlight }, within(number[int](), 1, 65536)),
	}, {
		Name: "in-flight-per-conversation", Scope: Machine, Doc: "Maximum number of unanswered sends that one connection may have in a single conversation",
		kind: scalar(func(c *Config) *int { return &perDevice(c).InFlightPerConversation }, within(number[int](), 1, 65536)),
	}, {
		Name: "mailbox-entries", Scope: Service, Doc: "Maximum number of entries in a user's mailbox (the queue of messages for the user's devices). When the mailbox is full, the server drops entries that at least one of the user's devices has acknowledged. If the mailbox is still full, sends fail with mailbox_full. One sender may fill at most a quarter of a mailbox. A separate limit of the same size applies to copies of the user's own sent messages. Large mailboxes are slow to load",
		kind: scalar(func(c *Config) *int { return &c.MailboxEntries }, within(number[int](), 4, 1_000_000)), byDefault: limits.MailboxEntries,
		usedBy: dataNodes, safer: service.Larger, deletes: true,
	}, {
		Name: "mailbox-size", Scope: Service, Doc: "Maximum size of a user's mailbox in bytes. The limit is enforced in the same way as mailbox-entries",
		kind: scalar(func(c *Config) *int { return &c.MailboxBytes }, within(size[int](), 2<<20, 1<<30)), byDefault: limits.MailboxBytes,
		usedBy: dataNodes, safer: service.Larger, deletes: true,
	}, {
		Name: "history-quota", Scope: Service, Doc: "Maximum size of stored message history. Each group has one quota of this size. Each user has two: one for all direct chats in which the user has sent a message, and one for the user's other direct chats. When a quota is full, old messages are deleted to make room for each new message",
		kind: scalar(func(c *Config) *int64 { return &c.HistoryQuota }, historyQuota()), byDefault: int64(limits.NoHistoryQuota),
		usedBy: dataNodes, safer: service.Larger, deletes: true,
	}, {
		Name: "group-members", Scope: Service, Doc: "Maximum number of members in a group. Lowering the limit does not remove existing members",
		kind: scalar(func(c *Config) *int { return &c.GroupMembers }, within(number[int](), 1, limits.GroupMembersMax)), byDefault: limits.GroupMembers, zero: isDefault, isStrict: true,
		usedBy: allNodes, safer: service.Smaller,
	}, {
		Name: "group-deliveries", Scope: Service, Doc: "Maximum number of deliveries per second in one group. Each message counts as one delivery per member. Above the limit, sends fail with rate_limited",
		kind: scalar(func(c *Config) *int { return &c.GroupDeliveries }, least(number[int](), 1)), byDefault: limits.GroupDeliveries, zero: isDefault,
		usedBy: dataNodes, safer: service.Smaller,
	}}
}
