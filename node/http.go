package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/transport/admin"
	"github.com/rookery-im/rookery/transport/api"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/conns"
	"github.com/rookery-im/rookery/transport/directory"
	"github.com/rookery-im/rookery/transport/ws"
)

// openHTTP builds the servers for clients and for administration.
func (n *Node) openHTTP(metrics *auth.Metrics) error {
	registrar, err := n.registrar()
	if err != nil {
		return err
	}
	keys := agent.NewAPIKeys(n.agent)
	ice, err := n.cfg.Web.ice()
	if err != nil {
		return err
	}
	n.users = directory.New(directory.Config{
		Actors: n.requests, Level: n.agent.Level, Shards: n.shardCount.Load, ShardOf: n.shardOf, Log: n.cfg.Log.With("part", "directory"),
	})
	n.api, err = api.New(api.Config{ // n.live.start adds the settings that can change
		Backend: n.requests, Tokens: n.tokens, Passwords: n.password, Ready: n, Invites: invites{n.agent}, Registrar: registrar,
		Node: n.dir.Node(), URL: n.cfg.PublicURL, Nodes: n.endpoints, Origins: n.cfg.Origins, Concurrent: n.cfg.ConcurrentRequests,
		Waiting: api.Waiting{Polls: n.cfg.Polls, Streams: n.streams}, Now: n.clock.Earliest, Tell: n.requests.Tell,
		Level: n.agent.Level, Directory: n.users, Media: n.mediaAPI(), Push: n.push, ICE: ice,
		Serving: n.servingClients, APIKeys: keys,
		Log: n.cfg.Log.With("part", "api"), Metrics: n.apiMetrics(), AuthMetrics: metrics,
	})
	if err != nil {
		return err
	}
	handler, err := n.withWebApp(n.clientHandler(n.api))
	if err != nil {
		return err
	}
	n.clientServer = n.server(handler)
	n.first.conns.Gate.ExemptBackends(keys.WasValid)
	n.first.conns.Gate.Guard(n.clientServer, api.BodyMax)
	n.clientServer.Handler = n.api.ForBrowsers(n.clientServer.Handler)
	if n.TLS() {
		if err := n.openClientTLS(); err != nil {
			return err
		}
	}
	adminAPI := n.adminAPI()
	n.handleAPIKeys(adminAPI, keys)
	return n.openAdminServer(adminAPI)
}

// clientHandler separates WebSocket upgrades from REST requests. A ServeMux would
// redirect paths with double slashes or dots, which the REST API must answer.
func (n *Node) clientHandler(rest http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isClientPath(r.URL.Path) {
			// The client's next call could cross the close of the connection. A probe keeps its
			// connection, because the node accepts no new one on which to answer 503.
			if n.draining.Load() {
				w.Header().Set("Connection", "close")
			}
			n.live.hold(r.Context())
		}
		switch path := r.URL.EscapedPath(); {
		case !n.cfg.Place.isGateway() && isClientPath(r.URL.Path):
			ws.Refuse(w, 0, fault.Unavailable, "this node takes no clients: it does not have the role "+control.RoleGateway+"; GET "+nodesPath+" lists the nodes that do")
		case n.agent.Displaced() != nil && strings.HasPrefix(r.URL.Path, "/v1/"):
			ws.Refuse(w, 0, fault.Unavailable, "this node takes no clients: "+agent.ErrDisplaced.Error()+"; its log tells the operator what to do")
		case path == conns.Path:
			onlyGet(w, r, n.upgrade)
		case path == conns.EchoPath && n.cfg.Echo:
			onlyGet(w, r, n.first.conns.Echo)
		default:
			rest.ServeHTTP(w, r)
		}
	})
}

// nodesPath lists where clients may connect. Nodes of every role serve it.
const nodesPath = "/v1/nodes"

func isClientPath(path string) bool { return strings.HasPrefix(path, "/v1/") && path != nodesPath }

// upgrade accepts a WebSocket unless the node is draining.
func (n *Node) upgrade(w http.ResponseWriter, r *http.Request) {
	if n.drainReason() != nil {
		ws.Refuse(w, 0, fault.Unavailable, errDraining.Error())
		return
	}
	n.nextLoop().conns.Upgrade(w, r)
}

// tokenHolder implements conns.Config.Device. An external issuer's token may name only a user.
func (n *Node) tokenHolder(token string) string {
	claims, err := n.tokens.Verify(token)
	if errors.Is(err, auth.ErrNoDevice) {
		claims.User, err = n.tokens.Prove(token)
	}
	if err != nil {
		return ""
	}
	return fmt.Sprint(claims.User, "/", claims.Device)
}

// onlyGet allows GET and HEAD, as a ServeMux does.
func onlyGet(w http.ResponseWriter, r *http.Request, h http.HandlerFunc) {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		h(w, r)
		return
	}
	w.Header().Set("Allow", "GET, HEAD")
	ws.Refuse(w, http.StatusMethodNotAllowed, fault.NotFound, r.Method+" is not among the methods of this path: GET, HEAD")
}

func (n *Node) server(h http.Handler) *http.Server {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       30 * time.Second,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    16 << 10,
		// Treat OPTIONS * like any other unknown path.
		DisableGeneralOptionsHandler: true,
		ErrorLog:                     slog.NewLogLogger(n.cfg.Log.With("part", "http").Handler(), slog.LevelDebug),
	}
}

// serve listens on both addresses.
func (n *Node) serve() error {
	var err error
	if n.clientListener, err = net.Listen("tcp", n.cfg.Listen); err != nil {
		return wrap("listen for clients", err)
	}
	if n.adminListener, err = admin.Listen(n.cfg.Admin); err != nil {
		return errors.Join(wrap("listen for administration", err), n.clientListener.Close())
	}
	n.adminServer.Handler = admin.Guard(n.adminServer.Handler, n.adminListener.Addr(), append([]string{n.cfg.Admin}, n.cfg.AdminHosts...))
	n.adminServer.Handler = admin.LogActions(n.adminServer.Handler, n.cfg.Log.With("part", "admin"))
	clients := n.first.conns.Gate.Listen(n.clientListener)
	ctx, cancel := context.WithCancel(context.Background())
	n.cancel = cancel
	n.running.Add(2)
	go n.serveOn(n.adminServer, n.serveAdmin)
	go n.serveOn(n.clientServer, func() error {
		if n.TLS() {
			return n.clientServer.ServeTLS(n.first.conns.ForTLS(clients), "", "")
		}
		return n.clientServer.Serve(clients)
	})
	n.startMaintenance(ctx)
	n.startACME(ctx)
	n.running.Go(func() { n.users.Run(ctx) })
	n.running.Go(func() { n.saveTimePeriodically(ctx) })
	if n.keys != nil {
		n.running.Go(func() { n.keys.Run(ctx) })
	}
	return n.join()
}

func (n *Node) serveOn(s *http.Server, serve func() error) {
	defer n.running.Done()
	if err := serve(); !errors.Is(err, http.ErrServerClosed) && !n.draining.Load() {
		n.fail(wrap("serve", err))
		n.wake()
	}
}

// saveTimePeriodically saves the time, which the next start compares its clock with.
func (n *Node) saveTimePeriodically(ctx context.Context) {
	t := time.NewTicker(time.Minute)
	defer t.Stop()
	for {
		n.saveTime()
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
}

func (n *Node) saveTime() {
	if n.clock == nil { // Start failed early
		return
	}
	n.saveTimeMu.Lock()
	defer n.saveTimeMu.Unlock()
	if seen, ok := n.clock.ToSave(); ok {
		if err := n.dir.SetLastTime(seen); err != nil {
			n.cfg.Log.Warn("cannot save the current time; the next start will compare its clock with an older one", "err", err)
		}
	}
}
