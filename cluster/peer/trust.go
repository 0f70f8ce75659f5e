package peer

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"time"
)

// GatewayUnit is the organizational unit in the certificate of a node that may only be a gateway.
const GatewayUnit = "gateway only"

// GatewayOnly reports whether a certificate has GatewayUnit.
func GatewayOnly(cert *x509.Certificate) bool {
	return slices.Contains(cert.Subject.OrganizationalUnit, GatewayUnit)
}

// GatewayOnly reports whether a node has shown a certificate with GatewayUnit. It knows that
// before any message of the node is handled.
func (l *Links) GatewayOnly(node string) bool {
	_, is := l.gateways.Load(node)
	return is
}

// gatewayMemory is far longer than a former peer's message can wait for the loop.
const gatewayMemory = 24 * time.Hour

// forgetGateways drops the nodes that have been no peers for gatewayMemory. The caller holds l.mu.
func (l *Links) forgetGateways(now time.Time) {
	for node, last := range l.gateways.Range {
		if l.links[node.(string)] != nil {
			l.gateways.Store(node, now)
		} else if now.Sub(last.(time.Time)) > gatewayMemory {
			l.gateways.CompareAndDelete(node, last)
		}
	}
}

// GatewayAddr is the remote address of a tunnel from a node that may only be a gateway.
const GatewayAddr = "gateway-only"

type gatewayTunnel struct{ net.Conn }

func (gatewayTunnel) RemoteAddr() net.Addr { return &net.UnixAddr{Name: GatewayAddr} }

var errRevoked = errors.New("peer: the node was permanently removed from the cluster, and its certificate is revoked")

func (l *Links) revoked(node string) bool { return l.cfg.Revoked != nil && l.cfg.Revoked(node) }

// noteRefusal reports the peer's word that this node is revoked, or a copy. It does
// not believe a gateway, or another node at the peer's address.
func (k *link) noteRefusal(stream context.Context, err error) {
	l := k.links
	older := refusedWith(err, ErrStale)
	var report func()
	switch {
	case l.cfg.OnRevoked != nil && refusedWith(err, errRevoked):
		report = l.cfg.OnRevoked
	case l.cfg.OnCopy != nil && (older || k.provesCopy(err)):
		report = func() { l.cfg.OnCopy(k.node, older) }
	default:
		return
	}

	cert, err := l.certificateOf(stream, k.node)
	if err == nil && l.verify(k.ctx, k.node, cert) == nil && !l.GatewayOnly(k.node) { // the stream's context has ended
		report()
	}
}
