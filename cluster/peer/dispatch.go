package peer

import (
	"bufio"
	"errors"
	"net"

	"google.golang.org/grpc/credentials"
)

// dispatcher gives Config.OtherProtocol the TLS connections that are not meant for gRPC.
type dispatcher struct {
	credentials.TransportCredentials
	links *Links
}

func (d dispatcher) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if cfg := &d.links.cfg; cfg.TLS == nil && cfg.UnexpectedTLS != nil {
		const tlsHandshake = 22 // the type of the first record (RFC 8446, 5.1)
		peeked := peekedConn{raw, bufio.NewReaderSize(raw, 16)}
		if first, err := peeked.reader.Peek(1); err == nil && first[0] == tlsHandshake {
			cfg.UnexpectedTLS(peeked)
			return nil, nil, errors.New("peer: the caller uses TLS, and this node does not")
		}
		raw = peeked
	}
	conn, auth, err := d.TransportCredentials.ServerHandshake(raw)
	info, _ := auth.(credentials.TLSInfo)
	serve := d.links.cfg.OtherProtocol
	if protocol := info.State.NegotiatedProtocol; err != nil || serve == nil || protocol == "" || protocol == "h2" {
		return conn, auth, err
	}
	serve(d.links.ctx, conn, info.State)
	return nil, nil, credentials.ErrConnDispatched
}

type peekedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c peekedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
