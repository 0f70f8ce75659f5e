package hostile

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"

	"github.com/rookery-im/rookery/transport/poll"
)

// secure makes the TLS handshake if the node serves TLS, and does not verify the certificate.
// Any number of handshakes may be open, but only a few compute at once. Otherwise they would
// starve a Pair in the same process.
func (f *Field) secure(ctx context.Context, c net.Conn) (net.Conn, error) {
	if f.handshakes == nil {
		return c, nil
	}
	select {
	case f.hellos <- struct{}{}:
	case <-ctx.Done():
		return nil, errors.Join(ctx.Err(), c.Close())
	}
	s := &helloSocket{poll.TLSSocket{Conn: c, Handshakes: f.handshakes}, sync.OnceFunc(func() { <-f.hellos })}
	defer s.helloReady()
	conn := tls.Client(s, &tls.Config{InsecureSkipVerify: true})
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, ignoreClosed(c.Close()))
	}
	return conn, nil
}

// UseTLS makes the connections of the field use TLS.
func (f *Field) UseTLS() {
	f.hellos, f.handshakes = poll.NewHandshakeSlots(), poll.NewHandshakeSlots()
}

// helloSocket reports when the keys of the ClientHello have been computed.
type helloSocket struct {
	poll.TLSSocket
	helloReady func()
}

func (s *helloSocket) Write(b []byte) (int, error) {
	s.helloReady()
	return s.TLSSocket.Write(b)
}

// socket returns the TCP connection under one from dial.
func socket(c net.Conn) *net.TCPConn {
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn().(*helloSocket).Conn
	}
	return c.(*net.TCPConn)
}
