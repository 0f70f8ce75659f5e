package api

import (
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"time"

	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/internal/domain/overload"
	"github.com/rookery-im/rookery/internal/domain/slowsend"
	"github.com/rookery-im/rookery/moderation"
	"github.com/rookery-im/rookery/moderation/review"
	"github.com/rookery-im/rookery/moderation/rules"
	"github.com/rookery-im/rookery/outbound/push"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/accounts"
	"github.com/rookery-im/rookery/transport/api/media"
	"github.com/rookery-im/rookery/transport/api/messages"
	"github.com/rookery-im/rookery/transport/api/rest"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/auth/exchange"
	"github.com/rookery-im/rookery/transport/directory"
)

// These types of Config's fields are documented in the packages that use them.
type (
	Rate      = rest.Rate
	Mode      = accounts.Mode
	Registrar = accounts.Registrar
	Media     = media.Config
)

// The modes of registration. Only Update sets Pending.
const (
	Open    = accounts.Open
	Invite  = accounts.Invite
	Closed  = accounts.Closed
	Webhook = accounts.Webhook
	Pending = accounts.Pending
)

// ErrInvite means that an invitation is unknown, used or expired.
var ErrInvite = accounts.ErrInvite

// Readiness backs GET /readyz. The error is shown to the client.
type Readiness interface {
	Ready() error
}

// The default rate of authenticated requests, per device, and how many are
// served at once.
const (
	RequestsPerSecond = 64
	RequestsBurst     = 512
	Concurrent        = 512
)

// Waiting configures long polls and event streams. They do not count as concurrent
// requests.
type Waiting struct {
	// Polls is the most concurrent long polls. Default: limits.Parked.
	Polls int
	// Streams serves event streams. Nil turns them off.
	Streams messages.Streams
}

func (w Waiting) polls() int {
	if w.Polls > 0 {
		return w.Polls
	}
	return limits.Parked
}

// Config configures an API.
type Config struct {
	Backend   rest.Backend
	Tokens    *auth.Tokens
	Passwords *auth.Passwords
	Ready     Readiness
	// Healthy backs GET /healthz. Optional.
	Healthy func() error
	// Serving backs GET /servingz. If it is nil, Ready does.
	Serving func() error

	// Mode of registration. Default: Open, which an external issuer requires; accounts
	// are then created at first login.
	Mode Mode
	// Invites is required if Mode is Invite.
	Invites accounts.Invites
	// Registrar is needed in mode Webhook.
	Registrar Registrar
	// Exchange redeems the web app's authorization codes. Optional.
	Exchange *exchange.Client

	// Node is this node's name, URL where clients reach its WebSocket; derived
	// from the request's Host if empty.
	Node string
	URL  string
	// Nodes lists the nodes that take clients, best first. Any goroutine may call it.
	// Default: only this node.
	Nodes func() []Place
	// Origins of web pages that may call the API from a browser, such as
	// https://chat.example.org; "*" is every page.
	Origins []string

	// Rate of logins, registrations and password checks, for each address and
	// for each user; zero values are auth's defaults.
	AccountsPerSecond float64
	AccountsBurst     int
	// Rate of authenticated requests, for each device; 64 and 512 if zero.
	RequestsPerSecond float64
	RequestsBurst     int
	// Audit, if set, records the calls of the server API.
	Audit *moderation.Audit
	// APIKeys checks the keys of the server API; without it no key is valid. ServerRate is the rate
	// of each key's requests; limits.ServerRate and limits.ServerBurst if zero.
	APIKeys    rest.APIKeys
	ServerRate Rate
	// Typing and Signals are each device's rates of those; zero values are auth's defaults.
	Typing, Signals Rate
	// Tell sends typing or a signal to an actor, and completes its origin. It returns false
	// if the node is overloaded. Without it those calls are unavailable.
	Tell func(user string, from *nodepb.Origin, in nodepb.Input) bool
	// Overload refuses sends that the cluster has no capacity for. Optional.
	Overload *overload.Limiter
	// Tracer is told of refused sends and written messages. Optional.
	Tracer *observe.Tracer
	// SlowSends records slow sends. Optional.
	SlowSends *slowsend.Recorder
	// Hook judges the messages and status posts of users. Optional.
	Hook review.Hook
	// Concurrent requests served at once; 512 if zero. Past it they are
	// refused as unavailable.
	Concurrent int
	// Waiting configures long polls and event streams.
	Waiting Waiting

	// Rules are the operator's rules for users. Default: none.
	Rules *rules.Checker
	// History reports whether the cluster keeps history. Any goroutine may call it. Default: it does not.
	History func() bool
	// Level returns the cluster's feature level. Any goroutine may call it. Default: feature.Newest.
	Level func() feature.Level
	// Directory finds names in any case. If it is nil, ids are compared exactly.
	Directory *directory.Directory
	// Search finds users by name. If it is nil, they cannot search.
	Search *directory.Search
	// GroupMembers is the most members of a new group; limits.GroupMembers if zero.
	GroupMembers int
	Media        Media
	// Push checks push targets, and has the VAPID key. Default: a sender without keys.
	Push *push.Sender
	ICE  ICE

	Now         func() time.Time // time.Now if nil
	Log         *slog.Logger     // discarded if nil
	Metrics     *Metrics
	AuthMetrics *auth.Metrics // of the rate limiters
}

func (c *Config) fill() {
	if c.Mode == "" {
		c.Mode = Open
	}
	if c.RequestsPerSecond == 0 {
		c.RequestsPerSecond = RequestsPerSecond
	}
	if c.RequestsBurst == 0 {
		c.RequestsBurst = RequestsBurst
	}
	if c.ServerRate == (Rate{}) {
		c.ServerRate = Rate{PerSecond: limits.ServerRate, Burst: limits.ServerBurst}
	}
	if c.Concurrent == 0 {
		c.Concurrent = Concurrent
	}
	if c.History == nil {
		c.History = func() bool { return false }
	}
	if c.Level == nil {
		c.Level = func() feature.Level { return feature.Newest }
	}
	if c.GroupMembers == 0 {
		c.GroupMembers = limits.GroupMembers
	}
	if c.Push == nil {
		c.Push = push.New(push.Config{})
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	if c.AuthMetrics == nil {
		c.AuthMetrics = auth.NewMetrics(nil)
	}
}

// CheckOrigin validates one of Config.Origins.
func CheckOrigin(origin string) error {
	if u, err := url.Parse(origin); origin != "*" && (err != nil || u.Host == "" || u.Scheme+"://"+u.Host != origin) {
		return fmt.Errorf("%q is not an origin such as https://chat.example.org, or *", origin)
	}
	return nil
}

// Place is a node, and where clients reach its WebSocket.
type Place struct {
	Node string `json:"node"`
	URL  string `json:"url"` // empty for this node, which answers by Config.URL
}

// Validate reports every fault of the configuration.
func (c Config) Validate() error {
	var faults []error
	missing := func(name string, is bool) {
		if is {
			faults = append(faults, fmt.Errorf("api: %s is missing", name))
		}
	}
	missing("Backend", c.Backend == nil)
	missing("Tokens", c.Tokens == nil)
	missing("Passwords", c.Passwords == nil)
	missing("Ready", c.Ready == nil)
	missing("Node", c.Node == "")
	switch c.Mode {
	case Open, Closed, "":
	case Invite:
		missing("Invites", c.Invites == nil)
	case Webhook:
		missing("Registrar", c.Registrar == nil)
	default:
		faults = append(faults, fmt.Errorf("api: Mode %q is none of open, invite, closed, webhook", c.Mode))
	}
	if c.Tokens != nil && c.Tokens.External() && c.Mode != Open {
		faults = append(faults, fmt.Errorf("api: Mode %q cannot be used with an external issuer", c.Mode))
	}
	for _, origin := range c.Origins {
		if err := CheckOrigin(origin); err != nil {
			faults = append(faults, fmt.Errorf("api: %w", err))
		}
	}
	if c.Concurrent < 0 {
		faults = append(faults, fmt.Errorf("api: Concurrent %d is negative", c.Concurrent))
	}
	return errors.Join(faults...)
}
