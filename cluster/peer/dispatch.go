package peer

import (
	"net"

	"google.golang.org/grpc/credentials"
)

// dispatcher gives Config.OtherProtocol the TLS connections that are not meant for gRPC.
type dispatcher struct {
	credentials.TransportCredentials
	links *Links
}

func (d dispatcher) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, auth, err := d.TransportCredentials.ServerHandshake(raw)
	info, _ := auth.(credentials.TLSInfo)
	serve := d.links.cfg.OtherProtocol
	if protocol := info.State.NegotiatedProtocol; err != nil || serve == nil || protocol == "" || protocol == "h2" {
		return conn, auth, err
	}
	serve(d.links.ctx, conn, info.State)
	return nil, nil, credentials.ErrConnDispatched
}
