package peer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
)

// linkMethod is the gRPC method of a link; see peer.proto.
const linkMethod = "/rookery.peer.v1.Peer/Link"

// Links is one node's links to and from all its peers.
type Links struct {
	cfg    Config
	random uint64 // see process
	server *grpc.Server
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup // of the links
	series atomic.Uint64  // last number given to a frame series or to a source
	// gateways has the nodes of GatewayOnly, and when each was last a peer. It outlives sources, as
	// queued messages do.
	gateways sync.Map
	started  time.Time

	mu      sync.Mutex // never held while waiting for a link's or source's mutex
	closed  bool
	links   map[string]*link   // by node
	sources map[string]*source // by node; they outlive their streams
}

// window is the flow-control window of a connection and of its only stream. It is
// static because gRPC's adaptive window measures with pings, which cost as much as
// many messages.
const window = 4 << 20

// New returns Links without peers.
func New(cfg Config) (*Links, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	l := &Links{cfg: cfg, random: rand.Uint64(), ctx: ctx, cancel: cancel, links: map[string]*link{}, sources: map[string]*source{}}
	l.server = grpc.NewServer(
		grpc.Creds(dispatcher{l.credentials(), l}),
		grpc.MaxRecvMsgSize(l.largest()), grpc.MaxSendMsgSize(l.largest()),
		grpc.StaticStreamWindowSize(window), grpc.StaticConnWindowSize(window),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: cfg.Silence, Timeout: cfg.Silence}),
		grpc.WaitForHandlers(true), grpc.StreamInterceptor(l.meterServer),
	)
	l.server.RegisterService(&grpc.ServiceDesc{
		ServiceName: "rookery.peer.v1.Peer",
		HandlerType: (*any)(nil),
		Streams: []grpc.StreamDesc{{
			StreamName: "Link", ClientStreams: true, ServerStreams: true,
			Handler: func(_ any, stream grpc.ServerStream) error { return l.serveStream(stream) },
		}, {
			StreamName: "Tunnel", ClientStreams: true, ServerStreams: true,
			Handler: func(_ any, stream grpc.ServerStream) error { return l.serveTunnel(stream) },
		}},
		Metadata: "rookery/peer/v1/peer.proto",
	}, nil)
	l.started = time.Now()
	cfg.Metrics.byPeer.links.Store(l)
	return l, nil
}

// largest returns the size limit of a gRPC message. The last body of a batch may begin
// just below the batch limit.
func (l *Links) largest() int { return l.cfg.Limits.Batch + 2*l.cfg.Limits.Body }

func (l *Links) credentials() credentials.TransportCredentials {
	if l.cfg.TLS == nil {
		return insecure.NewCredentials()
	}
	return credentials.NewTLS(l.cfg.TLS)
}

// Serve accepts peers' streams. It returns nil after Close.
func (l *Links) Serve(on net.Listener) error {
	if err := l.server.Serve(on); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
		return fmt.Errorf("peer: serve: %w", err)
	}
	return nil
}

// SetPeers sets the peers, as addresses by node id. Links with other nodes end, and
// their queues and receive state are dropped. A peer with a new address is dialed
// there once its stream has broken. The links to the peers in onDemand
// have a stream only for a while after each Send.
func (l *Links) SetPeers(peers map[string]string, onDemand ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return
	}
	l.forgetGateways(time.Now())
	for node, k := range l.links {
		if _, ok := peers[node]; !ok {
			k.cancel()
			delete(l.links, node)
		}
	}
	for node, s := range l.sources {
		if _, ok := peers[node]; !ok {
			s.forget()
			delete(l.sources, node)
		}
	}
	for node, address := range peers {
		if node == l.cfg.Node {
			continue
		}
		if k := l.links[node]; k != nil {
			k.move(address)
			k.setOnDemand(slices.Contains(onDemand, node))
			continue
		}
		k := newLink(l, node, address)
		k.onDemand = slices.Contains(onDemand, node)
		l.links[node], l.sources[node] = k, &source{memory: l.series.Add(1)}
		l.wg.Go(k.run)
	}
}

// Send queues a reliable message. It keeps body, without a copy, until the peer has
// acknowledged it. After ErrUnknown, ErrFull, ErrTooLarge or ErrOutdated nothing was
// queued.
func (l *Links) Send(to string, body []byte) error { return l.send(to, body, (*link).nudge) }

// SendSoon is Send, but the message may wait up to limits.LinkDelay to share a write with a later one.
func (l *Links) SendSoon(to string, body []byte) error { return l.send(to, body, (*link).nudgeSoon) }

func (l *Links) send(to string, body []byte, nudge func(*link)) error {
	k := l.to(to)
	if k == nil {
		return fmt.Errorf("%w: %s", ErrUnknown, to)
	}
	err := k.put(body)
	if err == nil {
		nudge(k)
	}
	return err
}

// SendUnreliable sends a message that may be lost.
func (l *Links) SendUnreliable(to string, body []byte) {
	k := l.to(to)
	if k == nil || !k.sendUnreliable(body) {
		l.cfg.Metrics.UnreliableLost.Inc()
	}
}

func (l *Links) to(node string) *link {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.links[node]
}

// from returns the receive state for a node, or nil if it is not a peer.
func (l *Links) from(node string) *source {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sources[node]
}

// hasStreamFrom reports whether a stream from the node is open.
func (l *Links) hasStreamFrom(node string) bool {
	s := l.from(node)
	return s != nil && s.streams.Load() > 0
}

// Close ends all streams and waits for their goroutines.
func (l *Links) Close() {
	l.mu.Lock()
	l.closed = true
	for _, s := range l.sources {
		s.forget()
	}
	clear(l.links)
	clear(l.sources)
	l.mu.Unlock()
	l.cancel()
	l.server.Stop()
	l.wg.Wait()
}
