package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Version is the link protocol's version. A node with another one is refused.
const Version = 1

// Handler receives messages. Its methods are called on goroutines of this package, one
// call at a time per peer.
type Handler interface {
	// Receive takes a peer's reliable messages, in order. It may block, which holds that
	// peer back. After an error the peer sends them again on a new stream.
	Receive(ctx context.Context, from string, bodies [][]byte) error
	// ReceiveUnreliable takes a peer's unreliable messages. It must not block.
	ReceiveUnreliable(from string, bodies [][]byte)
	// Lost returns messages that will not be sent again. The peer restarted before it
	// acknowledged them, or turned out to be outdated.
	Lost(to string, bodies [][]byte)
}

// Limits bounds one link.
type Limits struct {
	Frames          int // reliable messages that await acknowledgement
	Bytes           int // their total size
	UnreliableBytes int // size of the unreliable messages that wait to be written
	Body            int // size of one message
	Batch           int // approximate size of one write
}

// Config configures Links.
type Config struct {
	Cluster, Node string // UUIDs
	Incarnation   uint64 // higher after each start of the node
	Handler       Handler
	// Gone, if set, is called once when a linked peer's process appears to have ended: the
	// stream to it broke, it refuses connections, and no stream from it is open, so all
	// its messages have been handled. A link that merely breaks does not count. Gone must
	// not block.
	Gone func(node string)
	// Tunneled, if set, takes each connection that a peer opens with Tunnel, and must close it.
	Tunneled func(net.Conn)

	// Supports is the highest feature level of this binary. Active returns the level that a peer must support, and
	// may be called on any goroutine. A peer that supports only a lower level is outdated: a link to it carries
	// only the bodies for which Exempt returns true. By default the required level is 0 and nothing is exempt.
	Supports feature.Level
	Active   func() feature.Level
	Exempt   func(body []byte) bool

	// TLS has this node's certificate and the cluster's CA, for both directions. It is nil
	// on loopback.
	TLS *tls.Config
	// OtherProtocol, if set, serves and closes each connection on which TLS has negotiated
	// another protocol than gRPC's. It must return when its context ends.
	OtherProtocol func(context.Context, net.Conn, tls.ConnectionState)
	// UnexpectedTLS, if set, is given each connection that begins with TLS although TLS is nil.
	UnexpectedTLS func(net.Conn)
	// Revoked, if set, reports on any goroutine whether a node's certificate is revoked. Such a
	// node is told so when it calls, and then calls its OnRevoked, which must not block. Only
	// SetPeers ends open streams.
	Revoked   func(node string) bool
	OnRevoked func()
	// OnCopy, if set, is called with a peer that stays connected to another process of this node, or
	// that knows a start which this directory has missed (older). It must not block.
	OnCopy func(witness string, older bool)
	// Verify, if set, decides whether a certificate that the CA has signed for a node is that node's.
	// It is called before a stream carries anything, and again while that is open. It may block
	// until its context ends.
	Verify func(ctx context.Context, node string, cert *x509.Certificate) error
	// DataOnly selects the bodies that are dropped if their sender may only be a gateway.
	DataOnly func(body []byte) bool
	// Dial makes connections; nil for TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)

	// RetryMin and RetryMax bound the delay before a new stream. The delay doubles each
	// time, and a random 50 to 100% of it is used.
	RetryMin, RetryMax time.Duration
	// Silence is the idle time after which a peer is pinged. The link breaks after as much
	// again without a response.
	Silence time.Duration
	Limits  Limits

	Logger  *slog.Logger
	Metrics *Metrics
}

// Defaults of a Config.
const (
	DefaultRetryMin = 50 * time.Millisecond
	DefaultRetryMax = 2 * time.Second
	DefaultSilence  = 2 * time.Second

	minSilence = 100 * time.Millisecond
)

func (c Config) withDefaults() Config {
	if c.Active == nil {
		c.Active = func() feature.Level { return 0 }
	}
	if c.Exempt == nil {
		c.Exempt = func([]byte) bool { return false }
	}
	if c.DataOnly == nil {
		c.DataOnly = func([]byte) bool { return false }
	}
	if c.RetryMin == 0 {
		c.RetryMin = DefaultRetryMin
	}
	if c.RetryMax == 0 {
		c.RetryMax = max(c.RetryMin, DefaultRetryMax)
	}
	if c.Silence == 0 {
		c.Silence = DefaultSilence
	}
	if c.Limits == (Limits{}) {
		c.Limits = Limits{
			Frames: limits.PeerFrames, Bytes: limits.PeerBytes, UnreliableBytes: limits.PeerUnreliableBytes,
			Body: limits.PeerMessageBytes, Batch: limits.PeerBatch,
		}
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	return c
}

// Validate reports every fault in the configuration.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("peer: "+format, args...))
		}
	}
	check(c.Cluster != "", "no cluster id")
	check(c.Node != "", "no node id")
	check(c.Incarnation > 0, "no incarnation")
	check(c.Handler != nil, "no handler")
	check(c.RetryMin > 0 && c.RetryMax >= c.RetryMin, "retry: %v to %v", c.RetryMin, c.RetryMax)
	check(c.Silence >= minSilence, "silence: %v is below %v", c.Silence, minSilence)
	l := c.Limits
	check(l.Frames > 0 && l.Bytes > 0 && l.UnreliableBytes > 0 && l.Body > 0 && l.Batch > 0, "limits: %+v", l)
	check(l.Body <= l.Bytes && l.Body <= l.UnreliableBytes, "limits: a message of %d bytes is larger than a queue", l.Body)
	return errors.Join(errs...)
}

// AnyCluster replaces the cluster's id in a certificate that is signed before the id is known.
const AnyCluster = "any"

// NodeURI names a node in its certificate, as a subject alternative name.
func NodeURI(cluster, node string) string { return "rookery://" + cluster + "/" + node }
