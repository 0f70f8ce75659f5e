package peer

import (
	"context"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	peerpb "github.com/rookery-im/rookery/proto/rookery/peer/v1"
)

// traffic is the size of the messages of all links and tunnels with one peer.
type traffic struct{ sent, received atomic.Int64 }

// meter counts the messages of one stream. The first is a greeting, which names the peer. That one
// is not counted, because anybody can send it.
type meter struct {
	links *Links
	peer  *traffic // set by the greeting, before a second goroutine uses the stream
}

func (m *meter) count(msg any, sent bool) {
	body, _ := msg.(proto.Message)
	switch {
	case m.peer == nil:
		m.peer = m.links.trafficOf(msg, sent)
	case sent:
		m.peer.sent.Add(int64(proto.Size(body)))
	default:
		m.peer.received.Add(int64(proto.Size(body)))
	}
}

// trafficOf returns the counters for the stream that begins with a message.
func (l *Links) trafficOf(first any, sent bool) *traffic {
	if m, ok := first.(interface{ GetGreeting() *peerpb.Greeting }); ok {
		node := m.GetGreeting().GetFrom()
		if sent {
			node = m.GetGreeting().GetTo()
		}
		if k := l.to(node); k != nil {
			return &k.traffic
		}
	}
	return &traffic{}
}

func (m *meter) send(s segmentStream, msg any) error {
	m.count(msg, true)
	return s.SendMsg(msg)
}

func (m *meter) receive(s segmentStream, msg any) error {
	err := s.RecvMsg(msg)
	if err == nil {
		m.count(msg, false)
	}
	return err
}

type meteredClient struct {
	grpc.ClientStream
	meter
}

func (s *meteredClient) SendMsg(m any) error { return s.send(s.ClientStream, m) }
func (s *meteredClient) RecvMsg(m any) error { return s.receive(s.ClientStream, m) }

func (l *Links) meterClient(
	ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	stream, err := open(ctx, desc, conn, method, options...)
	if err != nil {
		return nil, err
	}
	return &meteredClient{stream, meter{links: l}}, nil
}

type meteredServer struct {
	grpc.ServerStream
	meter
}

func (s *meteredServer) SendMsg(m any) error { return s.send(s.ServerStream, m) }
func (s *meteredServer) RecvMsg(m any) error { return s.receive(s.ServerStream, m) }

func (l *Links) meterServer(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, serve grpc.StreamHandler) error {
	return serve(service, &meteredServer{stream, meter{links: l}})
}
