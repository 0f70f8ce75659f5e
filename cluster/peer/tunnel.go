package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	peerpb "github.com/rookery-im/rookery/proto/rookery/peer/v1"
)

// tunnelMethod is the gRPC method of a tunnel; see peer.proto.
const tunnelMethod = "/rookery.peer.v1.Peer/Tunnel"

// segmentBytes is the most that one message of a tunnel carries.
const segmentBytes = 32<<10 - 16 // with its header it fits one of gRPC's pooled buffers

// ErrNoTunnel means that a peer is unreachable, or refuses the tunnel. The error that wraps it has gRPC's details.
var ErrNoTunnel = errors.New("peer: cannot open a tunnel")

// Tunnel opens a connection to a peer, for bulk data. It has a socket of its own, so it does not
// delay the link. The peer gives its end to Config.Tunneled. The context covers only the opening.
//
// The peer may send readAhead bytes that the caller has not read. That bounds both the tunnel's
// memory and what it receives in one round trip.
func (l *Links) Tunnel(ctx context.Context, node string, readAhead int32) (net.Conn, error) {
	k := l.to(node)
	if k == nil {
		return nil, fmt.Errorf("%w: %s", ErrUnknown, node)
	}
	k.mu.Lock()
	address := k.address
	if k.sender.open {
		address = k.dialed
	}
	k.mu.Unlock()
	client, err := l.dial(address, readAhead, func(net.Conn, error) {})
	if err != nil {
		return nil, err
	}
	open, cancel := context.WithCancel(k.ctx)
	end := func() {
		cancel()
		_ = client.Close() // the tunnel has ended either way
	}
	defer context.AfterFunc(ctx, cancel)()
	stream, err := l.greetTunnel(open, client, node)
	if err != nil {
		end()
		return nil, fmt.Errorf("%w to %s: %w", ErrNoTunnel, address, errors.Join(context.Cause(ctx), err))
	}
	near, far := net.Pipe()
	go func() { // ends when either end closes, or the link does
		var receiver sync.WaitGroup
		receiver.Go(func() { receiveSegments(stream, far) })
		receiver.Go(func() { l.watch(stream.Context(), node, cancel) })
		stop := context.AfterFunc(open, func() { _ = far.Close() })
		sendSegments(stream, far)
		stop()
		end()
		receiver.Wait()
	}()
	return tunnelConn{near, cancel}, nil
}

// tunnelConn also ends the stream when it is closed, because a send to a stopped peer would
// not notice. Bytes that the peer has not read yet may be lost.
type tunnelConn struct {
	net.Conn
	cancel context.CancelFunc
}

func (c tunnelConn) Close() error {
	c.cancel()
	return c.Conn.Close()
}

func (l *Links) greetTunnel(ctx context.Context, client *grpc.ClientConn, node string) (grpc.ClientStream, error) {
	stream, err := client.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, tunnelMethod)
	if err != nil {
		return nil, err
	}
	// The receive returns the full error of a failed send.
	_ = stream.SendMsg(&peerpb.Segment{Greeting: &peerpb.Greeting{Version: Version, Cluster: l.cfg.Cluster, From: l.cfg.Node, To: node}})
	if err := stream.RecvMsg(&peerpb.Segment{}); err != nil {
		return nil, err
	}
	return stream, l.checkCertificate(stream.Context(), node)
}

// serveTunnel carries one tunnel from a peer until it ends.
func (l *Links) serveTunnel(stream grpc.ServerStream) error {
	var first peerpb.Segment
	if err := stream.RecvMsg(&first); err != nil {
		return err
	}
	if _, err := l.admit(stream.Context(), first.GetGreeting()); err != nil {
		return status.Error(codes.FailedPrecondition, err.Error())
	}
	if l.cfg.Tunneled == nil {
		return status.Error(codes.Unimplemented, "peer: this node does not accept tunnels")
	}
	if err := stream.SendMsg(&peerpb.Segment{}); err != nil {
		return err
	}
	from := first.GetGreeting().GetFrom()
	k := l.to(from)
	if k == nil {
		return status.Error(codes.FailedPrecondition, ErrUnknown.Error())
	}
	near, far := net.Pipe()
	defer context.AfterFunc(stream.Context(), func() { _ = far.Close() })()
	defer context.AfterFunc(k.ctx, func() { _ = far.Close() })() // the node is no longer a peer
	if l.GatewayOnly(from) {
		near = gatewayTunnel{near}
	}
	l.cfg.Tunneled(near)
	// These end with the stream, which ends when this function returns.
	go l.watch(stream.Context(), from, func() { _ = far.Close() })
	go receiveSegments(stream, far)
	sendSegments(stream, far)
	return nil
}

// segmentStream is either end of a tunnel's gRPC stream.
type segmentStream interface {
	SendMsg(m any) error
	RecvMsg(m any) error
}

// sendSegments copies from the pipe to the stream until either ends.
func sendSegments(to segmentStream, from net.Conn) {
	buf := make([]byte, segmentBytes)
	for {
		n, err := from.Read(buf)
		if err != nil || to.SendMsg(&peerpb.Segment{Data: buf[:n]}) != nil {
			return
		}
	}
}

// receiveSegments copies from the stream to the pipe until either ends, and closes the pipe.
func receiveSegments(from segmentStream, to net.Conn) {
	defer func() { _ = to.Close() }() // closing a pipe cannot fail
	for {
		var s peerpb.Segment
		if from.RecvMsg(&s) != nil {
			return
		}
		if _, err := to.Write(s.GetData()); err != nil {
			return
		}
	}
}
