package enroll

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/rookery-im/rookery/cluster/certs"
	"github.com/rookery-im/rookery/cluster/peer"
)

const (
	// listenFor is longer than any pause between two attempts of a member to link to another.
	listenFor = peer.DefaultRetryMax + time.Second
	// maxCallers bounds the connections that CheckVacant reads. It closes further ones.
	maxCallers = 256
	// calledFile keeps the refusal for later starts. The calls end when the operator removes the
	// lost member, and a service manager may still be restarting the node.
	calledFile = "member-address"
	// secondFile keeps a node that has created a second cluster from serving it after a restart.
	secondFile = "second-cluster"
)

// Rejoin tells the operator how a node returns to its cluster after the loss of its data directory.
const Rejoin = "To rejoin, start it with --join-token from `rookery ctl join-token` on another node, in place of --init-cluster " +
	"(with a shared secret or an offline CA: with --join). Then use `rookery ctl node remove` to remove the old member, which `rookery ctl status` shows as unreachable"

// CheckVacant fails if the members of a cluster expect one of them at a peer address. A node calls
// it before it creates a cluster there. It takes listenFor.
//
// A node with an empty directory has no key with which to verify a caller. So anyone who reaches the
// address can cause this refusal, but only before there is a cluster.
func (d Dir) CheckVacant(address string) error {
	var unsaved error
	if !d.Has(calledFile) {
		caller := awaitLink(address)
		if caller == "" {
			return nil
		}
		unsaved = d.Write(map[string][]byte{calledFile: []byte("A node at " + caller + " has called " + address + " as a member of its cluster.\n")})
	}
	return errors.Join(fmt.Errorf("refusing to create a second cluster: another node has contacted %s as a member of its cluster, so this node has lost its data directory. "+
		"%s. To create a new cluster here instead, stop the old nodes and delete %s", address, Rejoin, d.Path(calledFile)), unsaved)
}

// MarkSecond records that the members of another cluster call this node, which is alone.
func (d Dir) MarkSecond(caller string) error {
	return d.Write(map[string][]byte{secondFile: []byte("A node at " + caller + " has called this node as a member of another cluster.\n")})
}

// CheckNotSecond fails after MarkSecond.
func (d Dir) CheckNotSecond() error {
	if !d.Has(secondFile) {
		return nil
	}
	return fmt.Errorf("refusing to serve a second cluster: this node has lost its data directory, and has created a cluster at the address of a member of another cluster. "+
		"Move its data directory aside. %s. To keep the new cluster instead, stop the old nodes and delete %s", Rejoin, d.Path(secondFile))
}

// awaitLink returns the address of the first node that tries to open a link within listenFor, or "".
func awaitLink(address string) (caller string) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return "" // the node fails when it listens itself, with better advice
	}
	ctx, cancel := context.WithTimeout(context.Background(), listenFor)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = listener.Close() }) // it only ends Accept
	var first sync.Once
	var reading sync.WaitGroup
	slots := make(chan struct{}, maxCallers)
	for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
		select {
		case slots <- struct{}{}:
			reading.Go(func() {
				if OpensLink(ctx, conn) {
					first.Do(func() { caller = conn.RemoteAddr().String() })
					cancel()
				}
				_ = conn.Close()
				<-slots
			})
		default:
			_ = conn.Close()
		}
	}
	_ = listener.Close() // the node listens here next
	reading.Wait()
	return caller
}

// OpensLink reads a caller's TLS hello, refuses it, and reports whether the caller says it is a node.
func OpensLink(ctx context.Context, conn net.Conn) (link bool) {
	config := &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		link = certs.IsLink(hello)
		return nil, errors.New("this node has no certificate")
	}}
	_ = tls.Server(conn, config).HandshakeContext(ctx) // it always fails
	return link
}

// LinkAttempts receives the address of a caller that says it is a node, verified or not. It
// drops those that come while the last one has not been received.
func (s *Service) LinkAttempts() <-chan net.Addr { return s.linkAttempts }

func (s *Service) noteLinkAttempt(hello *tls.ClientHelloInfo) {
	if certs.IsLink(hello) {
		select {
		case s.linkAttempts <- hello.Conn.RemoteAddr():
		default:
		}
	}
}
