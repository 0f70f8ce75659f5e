package peer

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

// verifyEvery is how often Config.Verify is repeated for an open stream.
const verifyEvery = time.Second

// ErrForeignKey is what Config.Verify returns if a certificate is certainly not the node's.
var ErrForeignKey = errors.New("peer: the cluster has not admitted the node with this key")

// ErrUntrusted means that a peer has welcomed this node, which does not accept its certificate.
var ErrUntrusted = errors.New("peer: the other node is not trusted")

var errUnverified = errors.New("peer: the node's key is no longer trusted")

// checkCertificate fails unless the other end of a stream is the node.
func (l *Links) checkCertificate(stream context.Context, node string) error {
	cert, err := l.certificateOf(stream, node)
	if err != nil {
		return err
	}
	return l.verify(stream, node, cert)
}

// certificateOf returns the other end's certificate, which must name the node. It is nil without TLS.
func (l *Links) certificateOf(stream context.Context, node string) (*x509.Certificate, error) {
	if l.cfg.TLS == nil {
		return nil, nil
	}

	var info credentials.TLSInfo
	if p, ok := peer.FromContext(stream); ok {
		info, _ = p.AuthInfo.(credentials.TLSInfo)
	}
	if len(info.State.VerifiedChains) > 0 {
		cert := info.State.PeerCertificates[0]
		for _, uri := range cert.URIs {
			if uri.String() == NodeURI(l.cfg.Cluster, node) || uri.String() == NodeURI(AnyCluster, node) {
				return cert, nil
			}
		}
	}
	return nil, fmt.Errorf("peer: the certificate does not belong to node %q", node)
}

// verify applies Config.Verify. Only a certificate that passes can mark its node as a gateway, or a
// forged one would silence a data node.
func (l *Links) verify(ctx context.Context, node string, cert *x509.Certificate) error {
	if cert == nil {
		return nil
	}
	if l.cfg.Verify != nil {
		if err := l.cfg.Verify(ctx, node, cert); err != nil {
			return err
		}
	}
	if GatewayOnly(cert) {
		l.gateways.Store(node, time.Now())
	}
	return nil
}

// watch calls end if the other end of a stream no longer passes Config.Verify, and returns then or
// when the stream ends. It leaves a revoked node to SetPeers, whose caller allows for last messages.
func (l *Links) watch(stream context.Context, node string, end func()) {
	if l.cfg.Verify == nil {
		return
	}

	tick := time.NewTicker(verifyEvery)
	defer tick.Stop()
	for {
		select {
		case <-stream.Done():
			return
		case <-tick.C:
		}
		if !l.revoked(node) && l.checkCertificate(stream, node) != nil {
			end()
			return
		}
	}
}
