package peer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	peerpb "github.com/rookery-im/rookery/proto/rookery/peer/v1"
)

// source is the receive state for one peer, across its streams. Only the stream that
// was greeted last may add to it.
type source struct {
	memory  uint64       // immutable: this source's part of the epoch
	streams atomic.Int32 // that are open

	mu       sync.Mutex // held while a batch is handled
	receiver receiver
	stream   uint64

	// turn guards the rest, so that a stream that waits for mu can end its
	// predecessor, which may hold mu for long.
	turn   sync.Mutex
	leave  context.CancelFunc
	ended  func() error // returns nil while the current stream is open
	caller process      // of that stream
}

var errReplaced = errors.New("peer: another stream took over")

// begin replaces the current stream with a new one, unless checkCaller refuses it.
func (s *source) begin(ctx context.Context, leave context.CancelFunc, g *peerpb.Greeting) (stream, received uint64, err error) {
	caller := process{g.GetIncarnation(), g.GetProcess()}
	s.turn.Lock()
	if s.leave != nil {
		if err := s.checkCaller(caller); err != nil {
			s.turn.Unlock()
			return 0, 0, err
		}
		s.leave()
	}
	s.leave, s.ended, s.caller = leave, ctx.Err, caller
	s.turn.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if received, err = s.receiver.greet(g.GetIncarnation(), g.GetSeries()); err != nil {
		return 0, 0, err
	}
	s.stream++
	return s.stream, received, nil
}

// checkCaller lets another process follow the last one only if it is a later start, and the last
// stream has ended. It needs turn.
func (s *source) checkCaller(caller process) error {
	switch {
	case caller == s.caller:
		return nil
	case caller.incarnation <= s.caller.incarnation: // a directory counts each incarnation once
		return fmt.Errorf("%w: %d after %d of another process", ErrStale, caller.incarnation, s.caller.incarnation)
	case s.ended() == nil:
		return errRunning
	}
	return nil
}

// forget ends the peer's stream, which then delivers nothing more.
func (s *source) forget() {
	s.turn.Lock()
	defer s.turn.Unlock()
	if s.leave != nil {
		s.leave()
	}
}

// take hands a batch to the Handler, unless another stream has begun.
func (s *source) take(ctx context.Context, h Handler, from string, stream uint64, up *peerpb.Up) (received uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if stream != s.stream || ctx.Err() != nil {
		return 0, errReplaced
	}
	if len(up.GetLoose()) > 0 {
		h.ReceiveUnreliable(from, up.GetLoose())
	}
	frames, err := s.receiver.fresh(up.GetFrames())
	if err != nil {
		return 0, err
	}
	if len(frames) > 0 {
		bodies := make([][]byte, len(frames))
		for i, f := range frames {
			bodies[i] = f.GetBody()
		}
		if err := h.Receive(ctx, from, bodies); err != nil {
			return 0, fmt.Errorf("peer: receive: %w", err)
		}
		s.receiver.took(len(frames))
	}
	return s.receiver.last, nil
}

// serveStream receives one stream from a peer until it ends.
func (l *Links) serveStream(stream grpc.ServerStream) error {
	var first peerpb.Up
	if err := stream.RecvMsg(&first); err != nil {
		return err
	}
	greeting := first.GetGreeting()
	from, err := l.admit(stream.Context(), greeting)
	if err != nil {
		l.cfg.Metrics.Refused.Inc()
		if errors.Is(err, ErrUnknown) { // it has the cluster's credentials, and is faster than gossip
			l.cfg.Logger.Info("a cluster node connected before gossip announced it; the link will open once gossip does", "from", greeting.GetFrom())
		} else {
			l.cfg.Logger.Warn("refused a link from another node", "from", greeting.GetFrom(), "err", err)
		}
		return status.Error(codes.FailedPrecondition, err.Error())
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	from.streams.Add(1)
	defer from.streams.Add(-1)
	number, received, err := from.begin(ctx, cancel, greeting)
	if err != nil {
		return status.Error(codes.FailedPrecondition, err.Error())
	}
	if k := l.to(greeting.GetFrom()); k != nil {
		k.peerConnected()
	}
	l.cfg.Metrics.In.Inc()
	defer l.cfg.Metrics.In.Dec()
	down := newDownstream(stream, received)
	down.echo.clock = l.clock
	welcome := &peerpb.Welcome{Incarnation: l.cfg.Incarnation, Memory: from.memory, Received: received, SupportedLevel: uint32(l.cfg.Supports)}
	if err := stream.SendMsg(&peerpb.Down{Welcome: welcome, Received: received}); err != nil {
		return err
	}
	var back sync.WaitGroup
	back.Go(func() { down.run(ctx, heartbeat(greeting)) })
	back.Go(func() { l.watch(ctx, greeting.GetFrom(), cancel) })
	defer back.Wait()
	defer cancel()
	handler := l.handlerFor(greeting)
	for {
		var up peerpb.Up
		if err := stream.RecvMsg(&up); err != nil {
			return err
		}
		down.echo.heard(up.GetSentAt())
		received, err := from.take(ctx, handler, greeting.GetFrom(), number, &up)
		if err != nil {
			return status.Error(codes.Unavailable, err.Error())
		}
		down.acked(received)
	}
}

// admit checks a greeting and returns the peer's source.
func (l *Links) admit(ctx context.Context, g *peerpb.Greeting) (*source, error) {
	switch {
	case g == nil:
		return nil, errors.New("peer: no greeting")
	case g.GetVersion() != Version:
		return nil, fmt.Errorf("peer: version %d, this node uses %d", g.GetVersion(), Version)
	case g.GetCluster() != l.cfg.Cluster:
		return nil, fmt.Errorf("peer: a node of cluster %q, this is %q", g.GetCluster(), l.cfg.Cluster)
	case g.GetTo() != l.cfg.Node:
		return nil, fmt.Errorf("peer: meant for node %q, this is %q", g.GetTo(), l.cfg.Node)
	}
	cert, err := l.certificateOf(ctx, g.GetFrom())
	if err != nil {
		return nil, err
	}
	if l.revoked(g.GetFrom()) {
		return nil, errRevoked
	}
	if g.GetFrom() == l.cfg.Node {
		return nil, errSelf
	}
	from := l.from(g.GetFrom())
	if from == nil {
		return nil, fmt.Errorf("%w: %s", ErrUnknown, g.GetFrom())
	}
	return from, l.verify(ctx, g.GetFrom(), cert)
}

// downstream sends acknowledgements and heartbeats after the welcome.
type downstream struct {
	stream   grpc.ServerStream
	news     chan struct{} // there is something to acknowledge
	received atomic.Uint64
	echo     echo
}

func newDownstream(stream grpc.ServerStream, received uint64) *downstream {
	d := &downstream{stream: stream, news: make(chan struct{}, 1)}
	d.received.Store(received)
	return d
}

// frameAckInterval is how long acknowledgements are coalesced. The wait costs only the
// sender's memory, and writing and reading an acknowledgement costs more than most
// messages.
const frameAckInterval = 100 * time.Millisecond

// acked schedules an acknowledgement of all frames up to a number. Unreliable messages
// are not acknowledged.
func (d *downstream) acked(received uint64) {
	if d.received.Swap(received) == received {
		return
	}
	select {
	case d.news <- struct{}{}:
	default:
	}
}

// heartbeat returns the interval that the peer asked for, but at least minSilence.
func heartbeat(g *peerpb.Greeting) time.Duration {
	return max(minSilence, time.Duration(g.GetHeartbeat())*time.Millisecond)
}

// run sends acknowledgements, and heartbeats even while the Handler blocks.
func (d *downstream) run(ctx context.Context, every time.Duration) {
	beat, delay := time.NewTicker(every), time.NewTimer(frameAckInterval)
	defer beat.Stop()
	defer delay.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-beat.C:
		case <-d.news:
			delay.Reset(frameAckInterval)
			select {
			case <-ctx.Done():
				return
			case <-delay.C:
			}
		}
		if d.stream.SendMsg(&peerpb.Down{Received: d.received.Load(), Echo: d.echo.value()}) != nil {
			return // the stream's receive fails too
		}
	}
}
