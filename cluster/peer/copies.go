package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	peerpb "github.com/rookery-im/rookery/proto/rookery/peer/v1"
)

// copySilences is how long a process must be refused with errRunning before it counts as a copy, in
// units of Config.Silence. The stream of a process that died without closing it ends after two.
const copySilences = 4

var (
	errRunning = errors.New("peer: another process of the calling node is still connected")
	// errSelf wraps ErrUnknown, because RunsAt recognises another process of the same node by that error.
	errSelf = fmt.Errorf("%w: the caller has a copy of this node's data directory", ErrUnknown)
)

// process tells apart the processes of one node. Two copies of a directory can count the same incarnation.
type process struct{ incarnation, random uint64 }

// refusedWith reports whether err is a peer's refusal for that reason, which arrives as text.
func refusedWith(err, reason error) bool {
	return status.Code(err) == codes.FailedPrecondition && strings.Contains(err.Error(), reason.Error())
}

// RunsAt reports whether another process of the configured node answers at an address. It disturbs
// no link. Call it before listening. The Config needs no Handler.
func RunsAt(cfg Config, address string) bool {
	if cfg.TLS != nil {
		// A single node that is called by the links' exact server name suspects that it is a second
		// cluster (certs.IsLink). Certificates match in any case, so this works with every release.
		cfg.TLS = cfg.TLS.Clone()
		cfg.TLS.ServerName = strings.ToUpper(cfg.TLS.ServerName)
	}
	l := &Links{cfg: cfg.withDefaults()}
	ctx, cancel := context.WithTimeout(context.Background(), l.cfg.Silence)
	defer cancel()
	conn, err := l.dial(address, window, func(net.Conn, error) {})
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }() // the answer is known
	up, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, linkMethod)
	if err != nil {
		return false
	}

	// Any other node refuses this greeting as meant for another, before it looks at the caller.
	_ = up.SendMsg(&peerpb.Up{Greeting: &peerpb.Greeting{Version: Version, Cluster: cfg.Cluster, From: cfg.Node, To: cfg.Node}})
	return refusedWith(up.RecvMsg(&peerpb.Down{}), ErrUnknown) && l.checkCertificate(up.Context(), cfg.Node) == nil
}

// noteEnd records why a stream has ended, or has not opened.
func (k *link) noteEnd(err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !refusedWith(k.failure, errRunning) {
		k.turnedAway = time.Now()
	}
	k.failure = err
}

// provesCopy reports whether a refusal shows that the node's other process is alive.
func (k *link) provesCopy(err error) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	again := refusedWith(err, errRunning) && refusedWith(k.failure, errRunning)
	return again && time.Since(k.turnedAway) > copySilences*k.links.cfg.Silence
}
