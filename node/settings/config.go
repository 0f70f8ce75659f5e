package settings

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/moderation/rules"
	"github.com/rookery-im/rookery/outbound/webhooks"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/conns"
	"github.com/rookery-im/rookery/transport/session"
)

// MaxShards is the highest shard count of a cluster.
const MaxShards = 4096

// DefaultData is the default of the setting data.
const DefaultData = "./data"

// Config holds the values of all settings: a node's, and those of the command around it.
// The methods that only package node needs are on this type, so that programs do not see them.
type Config struct {
	Node
	LogLevel  slog.Level
	LogFormat string
	// File is the configuration file that was read, or empty.
	File string
}

// Node configures a node; programs know it as node.Config. Start from node.DefaultConfig, and set Data, Listen and Admin.
type Node struct {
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
	Conns conns.Config
	// HelloTimeout is how long a connection may take to send its hello.
	HelloTimeout time.Duration
	// Echo enables GET /v1/ws/echo.
	Echo bool
	// Registration is "open", "invite", "closed" or "webhook". In the last mode, Webhook decides who may register. If
	// Registration is empty, RegistrationMode returns the default. With an external Issuer, the issuer decides who has
	// an account.
	Registration string
	Webhook      Webhook
	Issuer       Issuer
	// Directory lets every user search all accounts by name.
	Directory bool
	// Place configures the node's cluster membership.
	Place ClusterConfig
	// Bootstrap configures how the cluster forms and replaces members by itself.
	Bootstrap BootstrapConfig
	// Loops is the number of event loops. If it is 0, the node derives the number from the number of
	// cores and from Memory.
	Loops int
	// Memory is the number of bytes available to the node, if known. The node sizes its loops, their
	// storage buffers and its set of active actors to fit. `rookery serve` reads the value from the system.
	Memory int64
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
	Rules rules.Config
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
	BeforeSend webhooks.BeforeSendConfig
	// IdleActor is how long a user's actor stays in memory without input.
	IdleActor time.Duration
	// SlowSend is the time above which a send is logged as slow.
	SlowSend time.Duration
	// InviteLife is how long an invitation is valid.
	InviteLife time.Duration
	// PasswordWorkers is how many passwords are hashed at once.
	PasswordWorkers int
	// Hasher, if set, is asked to hash passwords first.
	Hasher auth.Hasher
	// Requests limits each device's REST requests, and ConcurrentRequests those that
	// the node serves at once.
	Requests           session.Rate
	ConcurrentRequests int
	// ServerRequests limits the requests of each API key. The zero value means the default.
	ServerRequests session.Rate
	// Polls limits waiting long polls, and Streams open event streams.
	Polls, Streams, StreamsPerAddress int
	// Login limits registrations and logins, per address and per user.
	Login   session.Rate
	Session session.Config
	Version string
	Log     *slog.Logger
	// Settings lets the admin API list and change the cluster's settings; see settings.Of. The
	// node obeys them without it too.
	Settings SettingTable

	files    *fileProbe
	unusable map[string]error // by setting; see dropUnusableFiles
}

// DefaultConfig returns the defaults for a program.
func DefaultConfig() Config {
	c := Config{Node: Node{Conns: conns.DefaultConfig(), Session: session.DefaultConfig(), Log: slog.New(slog.DiscardHandler), files: new(fileProbe)}}
	for _, s := range rows() {
		if s.byDefault != nil {
			s.reset(&c)
		}
	}
	return c
}

// Default returns the defaults for the command, which include the data directory and the addresses.
func Default() Config {
	c := DefaultConfig()
	c.Data, c.Listen, c.Admin = DefaultData, "127.0.0.1:8080", "127.0.0.1:9090"
	return c
}

// withDefaults fills the zero fields that stand for their default.
func (c Config) withDefaults() Config {
	for _, s := range rows() {
		if s.zero == isDefault && s.value(&c).IsZero() {
			s.reset(&c)
		}
	}
	return c
}

var errNoDefaults = errors.New("this Config lacks the defaults: take node.DefaultConfig(), and change its fields")

// lacksDefaults reports whether c is a literal, judging by two fields that have a default and that hardly anyone sets.
func (c Config) lacksDefaults() bool { return c.CheckpointEvery == 0 && c.InviteLife == 0 }

// Fault is an error in the configuration. It names the settings involved.
type Fault struct {
	Settings []string
	Problem  string
}

func (f *Fault) Error() string { return strings.Join(f.Settings, ", ") + ": " + f.Problem }

// Validate reports every fault. A fault that a setting can fix is of type *Fault.
func (n Node) Validate() error {
	c := Config{Node: n}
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
	c = c.withDefaults()
	for _, s := range rows() {
		err := s.validate(&c)
		check(err == nil, s.Name, "%v", err)
	}

	check(c.Data != "", "data", "a directory is needed")
	if c.Memory < 0 {
		errs = append(errs, fmt.Errorf("Config.Memory: %d is negative", c.Memory))
	}
	check(c.Listen != "", "listen", "an address is needed")
	check(c.Admin != "", "admin", "an address or a socket file is needed")
	check((c.TLSCert == "") == (c.TLSKey == ""), "tls-cert,tls-key", "set both or neither")
	check((c.AdminLock.TLSCert == "") == (c.AdminLock.TLSKey == ""), "admin-tls-cert,admin-tls-key", "set both or neither")
	c.checkACME(check)
	c.checkAccounts(check)
	c.Place = c.Place.resolved(c.Data)
	c.Place.check(check)
	c.Bootstrap.check(c.Place, check)
	c.Media.S3.check(check)
	c.Backup.check(check)
	c.Push.check(check)
	c.Web.check(check)
	c.Events.check(check)
	c.checkBeforeSend(check)
	check(c.TokenLife%time.Second == 0, "token-life", "%v is not a whole number of seconds", c.TokenLife)
	check(c.InviteLife <= control.InviteLifeMax, "invite-life", "%v is above %v", c.InviteLife, control.InviteLifeMax)
	s := c.Session
	heartbeats := s.HeartbeatMin <= s.Heartbeat && s.Heartbeat <= s.HeartbeatMax
	check(heartbeats, "heartbeat-min,heartbeat,heartbeat-max", "%v, %v, %v must be in ascending order", s.HeartbeatMin, s.Heartbeat, s.HeartbeatMax)
	check(s.Limits.InFlightPerConversation <= s.Limits.InFlight, "in-flight-per-conversation,in-flight",
		"the limit per conversation (%d) exceeds the total (%d)", s.Limits.InFlightPerConversation, s.Limits.InFlight)
	if heartbeats { // otherwise that fault would be reported twice
		errs = append(errs, s.Validate())
	}
	return errors.Join(append(errs, c.userSettings().Validate(), c.Conns.Validate())...)
}

// users returns the settings that all user actors share.
func (c Config) userSettings() user.Settings {
	return user.Settings{
		TimeToLive: c.TimeToLive, MailboxEntries: c.MailboxEntries, MailboxBytes: c.MailboxBytes, PushDelay: c.PushDelay,
		HistoryBytes: uint64(max(0, c.HistoryQuota)),
	}
}
