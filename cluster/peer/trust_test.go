package peer

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
)

// A gateway's certificate limits what it can send. A revoked node loses its open tunnels, and
// learns why, but not from a gateway.
func TestGatewaysAndRevokedNodes(t *testing.T) {
	ca, ends := newAuthority(t), make(chan net.Conn, 1)
	var revoked, dataTold, gatewayTold atomic.Bool
	data := start(t, "data", 1, func(c *Config) {
		c.TLS, c.Tunneled = ca.node("data"), func(conn net.Conn) { ends <- conn }
		c.DataOnly = func(b []byte) bool { return number(b) == 0 }
		c.Revoked, c.OnRevoked = func(string) bool { return revoked.Load() }, func() { dataTold.Store(true) }
	})
	gateway := start(t, "gateway", 1, func(c *Config) {
		c.TLS = ca.node("gateway", GatewayUnit)
		c.Revoked, c.OnRevoked = func(string) bool { return true }, func() { gatewayTold.Store(true) }
	})
	meet(data, gateway)
	if err := errors.Join(gateway.Send("data", body(0)), gateway.Send("data", body(1))); err != nil {
		t.Fatal(err)
	}
	data.until(func() bool { return len(data.got) > 0 })
	if data.got[0] != 1 {
		t.Error("a gateway's message for data nodes was handled")
	}
	if _, err := data.to("gateway").stream(); err == nil || dataTold.Load() {
		t.Errorf("a gateway's word that a node is revoked counts: %v", err)
	}

	near, err := gateway.Tunnel(t.Context(), "data", tunnelWindow)
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far := <-ends
	defer far.Close()
	if at := far.RemoteAddr().String(); at != GatewayAddr {
		t.Errorf("the gateway's tunnel is from %q", at)
	}
	revoked.Store(true)
	data.SetPeers(nil)
	if _, err := near.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the tunnel of a revoked node: %v", err)
	}
	if _, err := gateway.to("data").stream(); err == nil || !gatewayTold.Load() {
		t.Errorf("a revoked node is not told: %v", err)
	}
}
