package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/outbound/push"
	"github.com/rookery-im/rookery/transport/admission"
	"github.com/rookery-im/rookery/transport/api/accounts"
	"github.com/rookery-im/rookery/transport/api/contacts"
	"github.com/rookery-im/rookery/transport/api/export"
	"github.com/rookery-im/rookery/transport/api/groups"
	"github.com/rookery-im/rookery/transport/api/history"
	"github.com/rookery-im/rookery/transport/api/keys"
	"github.com/rookery-im/rookery/transport/api/media"
	"github.com/rookery-im/rookery/transport/api/messages"
	"github.com/rookery-im/rookery/transport/api/notifications"
	"github.com/rookery-im/rookery/transport/api/reports"
	"github.com/rookery-im/rookery/transport/api/rest"
	"github.com/rookery-im/rookery/transport/api/vault"
	"github.com/rookery-im/rookery/transport/auth/exchange"
	"github.com/rookery-im/rookery/transport/directory"
)

// API serves the REST calls. No goroutine of it outlives its call.
type API struct {
	// immutable
	cfg      Config
	server   *rest.Server
	limiters limiters
	drain    context.CancelFunc

	// The areas that have data or dependencies of their own.
	accounts *accounts.API
	messages *messages.API
	groups   *groups.API
	media    *media.API
	vault    *vault.API
	push     *notifications.API

	live            atomic.Pointer[Config] // cfg as Update has changed it
	preflightLogged atomic.Int64           // Unix seconds of the last warning about a preflight
}

// New returns an API.
func New(cfg Config) (*API, error) {
	cfg.fill()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	l, err := newLimiters(cfg)
	if err != nil {
		return nil, fmt.Errorf("api: %w", err)
	}
	serving, drain := context.WithCancel(context.Background())
	a := &API{cfg: cfg, limiters: l, drain: drain}
	a.live.Store(&cfg)
	live := a.live.Load
	a.server = rest.NewServer(rest.Config{
		Env: rest.Env{
			Backend: cfg.Backend, Directory: cfg.Directory, History: cfg.History, Serving: serving, Now: cfg.Now, Log: cfg.Log,
			DeviceRate: func() Rate { return live().deviceRate() }, ExactIDs: cfg.Tokens.External(), Hook: cfg.Hook, Rules: cfg.Rules,
			Tracer: cfg.Tracer, Level: cfg.Level,
		},
		Tokens: cfg.Tokens, APIKeys: cfg.APIKeys, Devices: l.devices, Keys: l.keys, KeyRate: func() Rate { return live().ServerRate },
		BodyMax: BodyMax, Inputs: destructiveInputs, Audit: cfg.Audit, Concurrent: cfg.Concurrent, Metrics: cfg.Metrics.calls,
	})
	a.media = media.New(func() Media { return live().Media }, a.ownURL, cfg.Metrics.media)
	a.accounts = &accounts.API{
		Tokens: cfg.Tokens, Passwords: cfg.Passwords, Addresses: l.addresses, Users: l.users,
		Mode: func() Mode { return live().Mode }, Invites: cfg.Invites, HoldPicture: a.media.HoldPicture,
		DeletingUploads: a.media.DeletingUploads, VAPIDPublicKey: func() string { return live().Push.VAPIDPublicKey() },
		Registrar: func() Registrar { return live().Registrar }, Exchange: func() *exchange.Client { return live().Exchange },
	}
	a.messages = &messages.API{
		Polls: make(chan struct{}, cfg.Waiting.polls()), Streams: cfg.Waiting.Streams, Metrics: cfg.Metrics.polls,
		Tell: cfg.Tell, Typings: l.typings, Signals: l.signals, Overload: cfg.Overload, SlowSends: cfg.SlowSends,
	}
	a.groups = &groups.API{MaxMembers: func() int { return live().GroupMembers }, HoldPicture: a.media.HoldPicture}
	a.vault = &vault.API{Files: cfg.Media.Service, MaxBytes: func() int64 { return live().Media.VaultBytes }}
	a.push = &notifications.API{Sender: func() *push.Sender { return live().Push }}
	for pattern, h := range a.routes() {
		a.server.Handle(pattern, h)
	}
	for pattern, h := range a.probes() {
		a.server.HandleProbe(pattern, h)
	}
	return a, nil
}

// routes collects the routes of every feature. docs/openapi.yaml must describe each.
func (a *API) routes() rest.Routes {
	all := rest.Routes{}
	for _, feature := range []rest.Routes{
		a.accounts.Routes(), a.accounts.DeviceRoutes(), a.accounts.ProfileRoutes(), a.accounts.ServerRoutes(),
		a.messages.Routes(), a.messages.FrameRoutes(), messages.ConversationRoutes(history.FillLast), a.messages.ServerRoutes(),
		a.groups.Routes(), a.groups.ServerRoutes(), a.groups.KeyRoutes(),
		a.media.Routes(), a.media.TusRoutes(), a.media.ServerRoutes(),
		contacts.Routes(), contacts.ServerRoutes(),
		contacts.BlockRoutes(),
		contacts.SearchRoutes(func() *directory.Search { return a.live.Load().Search }),
		contacts.StatusRoutes(),
		history.Routes(), history.ServerRoutes(),
		keys.Routes(),
		reports.Routes(),
		a.vault.Routes(),
		history.RemovalRoutes(a.cfg.Media.Service),
		export.New(a.cfg.Media.Service, a.limiters.exports).Routes(),
		a.push.Routes(),
		{"GET /v1/ice": rest.Authenticated(a.iceServers)},
		{"GET /v1/nodes": a.nodes},
	} {
		for pattern, h := range feature {
			invariant.Check(all[pattern] == nil, "api: two handlers for %s", pattern)
			all[pattern] = h
		}
	}
	return all
}

// BodyMax is how many bytes a request's body may have, or admission.Streamed.
func BodyMax(r *http.Request) int {
	if media.IsUpload(r) {
		return admission.Streamed
	}
	if r.Method == http.MethodPut && r.URL.Path == vault.Path {
		return limits.VaultBody
	}
	if r.URL.Path == messages.TypingPath || r.URL.Path == messages.ServerTypingPath || strings.HasPrefix(r.URL.Path, groups.KeysPath) {
		return limits.Body
	}
	if r.Method == http.MethodPut && r.URL.Path == keys.PrekeysPath || r.Method == http.MethodPost && slices.Contains([]string{messages.Path, groups.Path, contacts.StatusesPath, contacts.LookupPath, messages.ServerPath, groups.ServerPath, reports.Path}, r.URL.Path) {
		return limits.Body
	}
	return limits.Form
}

// Drain ends the waiting long polls, and advises their clients to ask another node. Later
// polls do not wait.
func (a *API) Drain() { a.drain() }

// ServeHTTP answers everything under /v1 but the WebSocket, and the probes.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.server.ServeHTTP(w, media.OverrideMethod(media.TrimEndpoint(r)))
}
