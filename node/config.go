package node

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/moderation/rules"
	"github.com/rookery-im/rookery/persistence/erasure"
	"github.com/rookery-im/rookery/persistence/store"
	"github.com/rookery-im/rookery/transport/api"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/conns"
	"github.com/rookery-im/rookery/transport/session"
)

// MaxShards is the highest shard count of a cluster.
const MaxShards = 4096

// Config configures a node. Start from DefaultConfig, and set Data, Listen and Admin.
type Config struct {
	// Data is the data directory.
	Data string
	// Listen is the address for clients. Admin is the address or Unix socket for
	// metrics and administration.
	Listen, Admin string
	// AdminHosts are further names that an admin address on loopback answers to.
	AdminHosts []string
	// AdminLock adds a token and TLS to the admin address.
	AdminLock AdminLock
	// MetricsListen, if set, is an address that serves only metrics and probes.
	MetricsListen string
	// TLSCert and TLSKey are the files that turn on TLS for clients.
	TLSCert, TLSKey string
	// TLSRecords says what protects the records of TLS 1.3 WebSockets: the node's own code if it is
	// "compact" or empty, and crypto/tls if it is "library".
	TLSRecords string
	// ACME gets the certificates from an authority instead.
	ACME ACMEConfig
	// PublicURL is where clients are told to connect. One without a path gets /v1/ws.
	// If it is empty, they are given the host that they asked.
	PublicURL string
	// Origins may call the REST API from a browser; "*" allows all.
	Origins []string
	// Connections is the maximum number of connections; 0 means no limit.
	Connections int
	// Conns holds the limits per connection and address, and the trusted proxies.
	// Start overwrites the fields that Config has too, and Device, Heartbeat and Metrics.
	Conns ConnsConfig
	// HelloTimeout is how long a connection may take to send its hello.
	HelloTimeout time.Duration
	// Echo enables GET /v1/ws/echo.
	Echo bool
	// Registration is "open", "invite", "closed" or "webhook", which asks Webhook.
	// RegistrationMode says what the empty default means. With an external Issuer there is no registration.
	Registration string
	Webhook      Webhook
	Issuer       Issuer
	// Directory lets every user search all accounts by name.
	Directory bool
	// Place configures the node's cluster membership.
	Place ClusterConfig
	// Bootstrap configures how the cluster forms and replaces members by itself.
	Bootstrap BootstrapConfig
	// Loops is the number of event loops. 0 chooses it from the number of cores.
	Loops int
	// Shards is the shard count of a new cluster.
	Shards     uint32
	TokenLife  time.Duration
	TimeToLive time.Duration
	// DrainTimeout bounds Drain. With 0, a node takes up to 15 seconds, and up to 30 minutes if its
	// clients need that long to be redirected. Behind a load balancer, a node with clients first waits 11 seconds.
	DrainTimeout time.Duration
	// CheckpointEvery is the time between checkpoints. A shorter one means less to
	// replay at start, and more writes.
	CheckpointEvery time.Duration
	// CheckpointBytes in memory or CheckpointLog bytes in the log also start a
	// checkpoint. At overlayFactor times CheckpointBytes the node refuses sends.
	CheckpointBytes, CheckpointLog int
	// EraseWithin is how long deleted data may stay on disk. 0 means the default.
	EraseWithin time.Duration
	// History is how long delivered messages are kept: 0, at least a second, or HistoryForever.
	// It turns on or lengthens the history of the cluster once every data node has it, and never shortens it.
	History time.Duration
	// DiskReserve is how many bytes checkpoints leave free on the disk.
	DiskReserve int64
	// RowCache is how many bytes of rows the node keeps in memory for waking actors. 0 is the default.
	RowCache int64
	// MailboxEntries and MailboxBytes limit one user's mailbox.
	MailboxEntries, MailboxBytes int
	// HistoryQuota limits the bytes of one user's or group's history. 0 is no limit, as the default is.
	HistoryQuota int64
	// PushDelay is how long a connected device has to ack a message before it gets a push
	// notification. 0 means the default.
	PushDelay time.Duration
	// GroupMembers is the most members of a group. GroupDeliveries limits a group's
	// messages times its members, per second. 0 means the default.
	GroupMembers, GroupDeliveries int
	// Rules restrict what users may do.
	Rules RulesConfig
	// Media configures uploaded files.
	Media MediaConfig
	// Backup configures scheduled backups.
	Backup BackupConfig
	// Push configures the push services.
	Push PushConfig
	// Web configures the web app and calls.
	Web WebConfig
	// Events configures the webhooks that report events.
	Events EventsConfig
	// BeforeSend configures the hook that judges messages. It signs with Events.SecretFile.
	BeforeSend BeforeSendConfig
	// IdleActor is how long a user's actor stays in memory without input.
	IdleActor time.Duration
	// InviteLife is how long an invitation is valid.
	InviteLife time.Duration
	// PasswordWorkers is how many passwords are hashed at once.
	PasswordWorkers int
	// Hasher, if set, is asked to hash passwords first.
	Hasher Hasher
	// Requests limits each device's REST requests, and ConcurrentRequests those that
	// the node serves at once.
	Requests           Rate
	ConcurrentRequests int
	// ServerRequests limits the requests of each API key. The zero value means the default.
	ServerRequests Rate
	// Polls limits waiting long polls, and Streams open event streams.
	Polls, Streams, StreamsPerAddress int
	// Login limits registrations and logins, per address and per user.
	Login   Rate
	Session SessionConfig
	Version string
	Log     *slog.Logger
	// Settings lets the admin API list and change the cluster's settings; see settings.Of. The
	// node obeys them without it too.
	Settings SettingTable

	logLevel slog.Level // the cluster's, if it sets one
	files    *fileProbe
	unusable map[string]error // by setting; see dropUnusableFiles
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Issuer: defaultIssuer(), Place: defaultClusterConfig(), Bootstrap: defaultBootstrapConfig(), Shards: 64,
		TokenLife: limits.TokenLife, TimeToLive: limits.TimeToLive,
		CheckpointEvery: shard.DefaultCheckpointEvery, CheckpointBytes: shard.DefaultCheckpointBytes, CheckpointLog: shard.DefaultCheckpointLog,
		DiskReserve: store.DefaultReserve, RowCache: store.DefaultCacheBytes, EraseWithin: erasure.DefaultWithin,
		MailboxEntries: limits.MailboxEntries, MailboxBytes: limits.MailboxBytes, PushDelay: limits.PushDelay, HistoryQuota: limits.NoHistoryQuota,
		GroupMembers: limits.GroupMembers, GroupDeliveries: limits.GroupDeliveries,
		TLSRecords: compactRecords,

		ACME:   defaultACME(),
		Media:  MediaConfig{}.withDefaults(),
		Backup: BackupConfig{}.withDefaults(),
		Web:    WebConfig{App: true, TURNLife: defaultTURNLife},
		Events: EventsConfig{QueueBytes: limits.WebhookQueue},

		BeforeSend: BeforeSendConfig{Timeout: limits.BeforeSendTimeout, OnFailure: "refuse"},

		IdleActor: host.DefaultIdle, InviteLife: control.InviteLife, PasswordWorkers: auth.PasswordWorkers,
		Requests: Rate{PerSecond: api.RequestsPerSecond, Burst: api.RequestsBurst}, ConcurrentRequests: api.Concurrent,
		ServerRequests: Rate{PerSecond: limits.ServerRate, Burst: limits.ServerBurst},
		Polls:          limits.Parked, Streams: limits.Streams, StreamsPerAddress: limits.StreamsPerAddress,
		Conns:        conns.DefaultConfig(),
		HelloTimeout: limits.HelloTimeout,
		Login:        Rate{PerSecond: auth.AccountsPerSecond, Burst: auth.AccountsBurst},
		Session:      session.DefaultConfig(),
		Log:          slog.New(slog.DiscardHandler),
		files:        new(fileProbe),
	}
}

var errNoDefaults = errors.New("this Config lacks the defaults: take node.DefaultConfig(), and change its fields")

// lacksDefaults reports whether c is a literal, judging by two fields that have a default and that hardly anyone sets.
func (c Config) lacksDefaults() bool { return c.CheckpointEvery == 0 && c.InviteLife == 0 }

// Fault is an error in the configuration. It names the settings involved as
// node/settings spells them.
type Fault struct {
	Settings []string
	Problem  string
}

func (f *Fault) Error() string { return strings.Join(f.Settings, ", ") + ": " + f.Problem }

// Validate reports every fault. Those that a setting can fix are of type *Fault.
func (c Config) Validate() error {
	if c.mayInherit() {
		c.dropSpareFiles()
	}
	return c.validate(c.Events.checkUnusedFilter()...)
}

// validate adds its faults to errs.
func (c Config) validate(errs ...error) error {
	check := func(ok bool, settings, problem string, args ...any) {
		if !ok {
			errs = append(errs, &Fault{strings.Split(settings, ","), fmt.Sprintf(problem, args...)})
		}
	}
	check(c.Data != "", "data", "a directory is needed")
	check(c.Listen != "", "listen", "an address is needed")
	check(c.Admin != "", "admin", "an address or a socket file is needed")
	check((c.TLSCert == "") == (c.TLSKey == ""), "tls-cert,tls-key", "set both or neither")
	check((c.AdminLock.TLSCert == "") == (c.AdminLock.TLSKey == ""), "admin-tls-cert,admin-tls-key", "set both or neither")
	c.checkTLSRecords(check)
	c.checkACME(check)
	c.checkAccounts(check)
	c.Place = c.Place.resolved(c.Data)
	c.Place.check(check)
	c.Bootstrap.check(c.Place, check)
	c.Media.check(check)
	c.Backup.check(check)
	c.Push.check(check)
	c.Web.check(check)
	c.Events.check(check)
	c.checkBeforeSend(check)
	check(c.Shards >= 1 && c.Shards <= MaxShards, "shards", "%d is not from 1 to %d", c.Shards, MaxShards)
	check(c.Loops >= 0 && c.Loops <= limits.Loops, "loops", "%d is not from 0 to %d", c.Loops, limits.Loops)
	check(c.TokenLife > 0, "token-life", "%v is not above 0", c.TokenLife)
	check(c.TokenLife%time.Second == 0, "token-life", "%v is not a whole number of seconds", c.TokenLife)
	check(c.TimeToLive > 0, "time-to-live", "%v is not above 0", c.TimeToLive)
	check(c.DrainTimeout >= 0, "drain-timeout", "%v is negative", c.DrainTimeout)
	check(c.CheckpointEvery > 0, "checkpoint-every", "%v is not above 0", c.CheckpointEvery)
	check(c.CheckpointBytes > 0, "checkpoint-memory", "%d is not above 0", c.CheckpointBytes)
	check(c.CheckpointLog > 0, "checkpoint-log", "%d is not above 0", c.CheckpointLog)
	check(c.History == 0 || c.History >= time.Second, "history", "%v is below 1s", c.History)
	check(c.EraseWithin == 0 || c.EraseWithin >= time.Second, "erase-within", "%v is below 1s", c.EraseWithin)
	check(c.RowCache >= 0, "row-cache", "%d is negative", c.RowCache)
	check(c.DiskReserve > 0, "disk-reserve", "%d is not above 0", c.DiskReserve)
	check(c.GroupMembers >= 0 && c.GroupMembers <= limits.GroupMembersMax, "group-members", "%d is not between 1 and %d", c.GroupMembers, limits.GroupMembersMax)
	check(c.Rules.Strangers >= 0 && c.Rules.NewStrangers >= 0, "strangers-per-day,strangers-per-day-new", "a limit is negative")
	for _, rule := range c.Rules.Cannot {
		check(slices.Contains(rules.Names(), rule), "users-cannot", "%q is not a rule", rule)
	}
	check(c.GroupDeliveries >= 0, "group-deliveries", "%d is negative", c.GroupDeliveries)
	check(c.IdleActor > 0, "hibernate-after", "%v is not above 0", c.IdleActor)
	check(c.InviteLife > 0 && c.InviteLife <= control.InviteLifeMax, "invite-life", "%v is not above 0 and up to %v", c.InviteLife, control.InviteLifeMax)
	check(c.PasswordWorkers > 0, "password-workers", "%d is not above 0", c.PasswordWorkers)
	check(c.Requests.PerSecond > 0 && c.Requests.Burst > 0, "rate-requests", "%g/%d is not above 0", c.Requests.PerSecond, c.Requests.Burst)
	check(c.ServerRequests == Rate{} || c.ServerRequests.PerSecond > 0 && c.ServerRequests.Burst > 0, "rate-server",
		"%g/%d is not above 0", c.ServerRequests.PerSecond, c.ServerRequests.Burst)
	check(c.ConcurrentRequests > 0, "concurrent-requests", "%d is not above 0", c.ConcurrentRequests)
	check(c.Polls > 0, "concurrent-polls", "%d is not above 0", c.Polls)
	check(c.Streams > 0, "concurrent-streams", "%d is not above 0", c.Streams)
	check(c.StreamsPerAddress > 0, "streams-per-address", "%d is not above 0", c.StreamsPerAddress)
	check(c.HelloTimeout > 0, "hello-timeout", "%v is not above 0", c.HelloTimeout)
	check(c.Login.PerSecond > 0 && c.Login.Burst > 0, "rate-login", "%g/%d is not above 0", c.Login.PerSecond, c.Login.Burst)
	s := c.Session
	heartbeats := s.HeartbeatMin <= s.Heartbeat && s.Heartbeat <= s.HeartbeatMax
	check(heartbeats, "heartbeat-min,heartbeat,heartbeat-max", "%v, %v, %v do not ascend", s.HeartbeatMin, s.Heartbeat, s.HeartbeatMax)
	check(s.Limits.InFlightPerConversation <= s.Limits.InFlight, "in-flight-per-conversation,in-flight",
		"the limit per conversation (%d) exceeds the total (%d)", s.Limits.InFlightPerConversation, s.Limits.InFlight)
	if heartbeats { // otherwise that fault would be reported twice
		errs = append(errs, s.Validate())
	}
	return errors.Join(append(errs, c.users().Validate(), c.Conns.Validate())...)
}

// users returns the settings that all user actors share.
func (c Config) users() user.Settings {
	return user.Settings{
		TimeToLive: c.TimeToLive, MailboxEntries: c.MailboxEntries, MailboxBytes: c.MailboxBytes, PushDelay: c.PushDelay,
		HistoryBytes: uint64(max(0, c.HistoryQuota)),
	}
}

// overlayFactor times CheckpointBytes is the most data that may wait for a
// checkpoint.
const overlayFactor = shard.DefaultOverlayBound / shard.DefaultCheckpointBytes
