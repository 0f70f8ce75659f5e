package peer

import (
	"context"
	"crypto/x509"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
)

// A node whose key is no longer trusted loses its open streams in both directions, and opens no new ones.
func TestDistrustEndsStreams(t *testing.T) {
	ca, ends := newAuthority(t), make(chan net.Conn, 2)
	tunneled := func(conn net.Conn) { ends <- conn }
	var distrusted atomic.Bool
	member := start(t, "member", 1, func(c *Config) {
		c.TLS, c.Tunneled = ca.node("member"), tunneled
		c.Verify = func(context.Context, string, *x509.Certificate) error {
			if distrusted.Load() {
				return ErrForeignKey
			}
			return nil
		}
	})
	other := start(t, "other", 1, func(c *Config) { c.TLS, c.Tunneled = ca.node("other"), tunneled })
	meet(member, other)
	sendAll(t, member, other, 1)
	sendAll(t, other, member, 1)
	var tunnels []net.Conn
	for from, to := range map[*node]string{member: "other", other: "member"} {
		near, err := from.Tunnel(t.Context(), to, tunnelWindow)
		if err != nil {
			t.Fatal(err)
		}
		defer near.Close()
		far := <-ends
		defer far.Close()
		tunnels = append(tunnels, near)
	}

	distrusted.Store(true)
	for _, tunnel := range tunnels {
		_, _ = io.Copy(io.Discard, tunnel) // until it ends
	}
	if _, err := other.Tunnel(t.Context(), "member", tunnelWindow); err == nil || !strings.Contains(err.Error(), ErrForeignKey.Error()) {
		t.Errorf("a new tunnel: %v", err)
	}
}

// A forged certificate can neither stop a node by calling it revoked, nor mark a data node as a gateway.
func TestImpostorIsNotBelieved(t *testing.T) {
	ca := newAuthority(t)
	for _, units := range [][]string{nil, {GatewayUnit}} {
		var told atomic.Bool
		member := start(t, "member", 1, func(c *Config) {
			c.TLS, c.OnRevoked = ca.node("member"), func() { told.Store(true) }
			c.Verify = func(context.Context, string, *x509.Certificate) error { return ErrForeignKey }
		})
		impostor := start(t, "data", 1, func(c *Config) {
			c.TLS, c.Revoked = ca.node("data", units...), func(string) bool { return true }
		})
		meet(member, impostor)

		_, called := member.to("data").stream()
		_, calling := impostor.to("member").stream()
		if called == nil || !strings.Contains(advice(calling, true, false), "new join token") {
			t.Errorf("called: %v; calling: %v", called, calling)
		}
		if told.Load() || member.GatewayOnly("data") {
			t.Errorf("told that it is revoked: %t; marked as a gateway: %t", told.Load(), member.GatewayOnly("data"))
		}
	}
}
