package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/transport/admission"
)

// API serves the REST calls. No goroutine of it outlives its call.
type API struct {
	// immutable
	cfg      Config
	server   *server
	limiters limiters
	drain    context.CancelFunc

	// The areas that have data or dependencies of their own.
	accounts *accountsAPI
	messages *messagesAPI
	groups   *groupsAPI
	media    *mediaAPI
	vault    *vaultAPI
	push     *pushAPI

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
	a.server = newServer(serverConfig{
		env: env{
			Backend: cfg.Backend, Directory: cfg.Directory, Level: cfg.Level, Serving: serving, Now: cfg.Now, Log: cfg.Log,
			DeviceRate: func() Rate { return live().deviceRate() },
		},
		Tokens: cfg.Tokens, APIKeys: cfg.APIKeys, Devices: l.devices, Keys: l.keys, KeyRate: func() Rate { return live().ServerRate },
		BodyMax: BodyMax, Concurrent: cfg.Concurrent, Metrics: cfg.Metrics.calls,
	})
	a.media = newMediaAPI(func() Media { return live().Media }, a.ownURL, cfg.Metrics.media)
	a.accounts = &accountsAPI{
		Tokens: cfg.Tokens, Passwords: cfg.Passwords, Addresses: l.addresses, Users: l.users,
		Mode: func() Mode { return live().Mode }, Invites: cfg.Invites, Registrar: cfg.Registrar, HoldPicture: a.media.holdPicture,
	}
	a.messages = &messagesAPI{
		Polls: make(chan struct{}, cfg.Waiting.polls()), Streams: cfg.Waiting.Streams, Metrics: cfg.Metrics.polls,
		Tell: cfg.Tell, Typings: l.typings, Signals: l.signals,
	}
	a.groups = &groupsAPI{MaxMembers: func() int { return live().GroupMembers }, HoldPicture: a.media.holdPicture}
	a.vault = &vaultAPI{Files: cfg.Media.Service, MaxBytes: func() int64 { return live().Media.VaultBytes }}
	a.push = &pushAPI{Sender: cfg.Push}
	for pattern, h := range a.routes() {
		a.server.handle(pattern, h)
	}
	for pattern, h := range a.probes() {
		a.server.handleProbe(pattern, h)
	}
	return a, nil
}

// routes collects the routes of every feature. docs/openapi.yaml must describe each.
func (a *API) routes() routes {
	all := routes{}
	for _, feature := range []routes{
		a.accounts.accountRoutes(), a.accounts.deviceRoutes(), a.accounts.profileRoutes(), a.accounts.serverUserRoutes(),
		a.messages.messageRoutes(), a.messages.frameRoutes(), conversationRoutes(), serverMessageRoutes(),
		a.groups.groupRoutes(), a.groups.serverGroupRoutes(),
		a.media.mediaRoutes(), a.media.tusRoutes(),
		contactRoutes(),
		blockRoutes(),
		statusRoutes(),
		keyRoutes(),
		a.vault.vaultRoutes(),
		a.push.pushRoutes(),
		a.cfg.ICE.routes(),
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
	if isUpload(r) {
		return admission.Streamed
	}
	if r.Method == http.MethodPut && r.URL.Path == vaultPath {
		return limits.VaultBody
	}
	if r.Method == http.MethodPut && r.URL.Path == prekeysPath || r.Method == http.MethodPost && slices.Contains([]string{messagesPath, groupsPath, statusesPath, lookupPath, serverMessagesPath, serverGroupsPath}, r.URL.Path) {
		return limits.Body
	}
	return limits.Form
}

// Drain ends the waiting long polls, and advises their clients to ask another node. Later
// polls do not wait.
func (a *API) Drain() { a.drain() }

// ServeHTTP answers everything under /v1 but the WebSocket, and the probes.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.server.ServeHTTP(w, overrideMethod(r))
}
