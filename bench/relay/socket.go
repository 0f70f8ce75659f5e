package relay

import (
	"crypto/tls"
	"net"

	"github.com/rookery-im/rookery/internal/selfsigned"
	"github.com/rookery-im/rookery/transport/poll"
)

func listen(address string, withTLS bool) (net.Listener, error) {
	if !withTLS {
		return net.Listen("tcp", address)
	}
	certificate, err := selfsigned.Certificate("rookery bench")
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", address)
	return tlsListener{l, &tls.Config{Certificates: []tls.Certificate{certificate}}}, err
}

// tlsListener accepts TLS connections that the loop can take over.
type tlsListener struct {
	net.Listener
	config *tls.Config
}

func (l tlsListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return tls.Server(&poll.TLSSocket{Conn: c}, l.config), nil
}

// socket is a connection on its way from net/http to the loop.
type socket struct {
	fd  int
	tls *poll.TLS // instead of fd
}

func detach(c net.Conn) (s socket, err error) {
	if encrypted, ok := c.(*tls.Conn); ok {
		s.tls, _, err = poll.DetachTLS(encrypted) // the bench's clients wait for the upgrade
		return s, err
	}
	s.fd, err = poll.Detach(c)
	return s, err
}

func (s socket) attach(loop *poll.Loop) (poll.ID, error) {
	if s.tls != nil {
		return loop.AttachTLS(s.tls)
	}
	return loop.Attach(s.fd)
}

func (s socket) close() {
	if s.tls != nil {
		s.tls.WriteAndClose(nil)
		return
	}
	poll.WriteAndClose(s.fd, nil)
}
