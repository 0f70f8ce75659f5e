package certs

import (
	"crypto/tls"
	"errors"
	"net"
	"testing"

	"github.com/rookery-im/rookery/cluster/peer"
)

// A single node that is called for a link suspects that it is a second cluster. Its clone must not cause that.
func TestCloneOpensNoLink(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	runs := make(chan bool)
	go func() { runs <- peer.RunsAt(peer.Config{TLS: linkConfig(nil, nil)}, l.Addr().String()) }()
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	link := true
	_ = tls.Server(conn, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		link = IsLink(hello)
		return nil, errors.New("no certificate")
	}}).HandshakeContext(t.Context())
	if found := <-runs; found || link {
		t.Errorf("found an original: %v, taken for a link: %v", found, link)
	}
}
