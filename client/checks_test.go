package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// network is a client's transport, which counts its connections and can lose them all.
type network struct {
	transport http.Transport
	down      atomic.Bool
	running   atomic.Int32 // requests
	answered  sync.Map     // by path

	mu    sync.Mutex
	conns []net.Conn
}

func (n *network) dial(ctx context.Context, kind, address string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.down.Load() {
		return nil, net.ErrClosed
	}
	conn, err := new(net.Dialer).DialContext(ctx, kind, address)
	if err == nil {
		n.conns = append(n.conns, conn)
	}
	return conn, err
}

func (n *network) RoundTrip(r *http.Request) (*http.Response, error) {
	n.running.Add(1)
	defer n.running.Add(-1)
	resp, err := n.transport.RoundTrip(r)
	if err == nil {
		n.answered.Store(r.URL.Path, true)
	}
	return resp, err
}

// checked reports whether the requests that follow a connection have ended.
func (n *network) checked() bool {
	_, prekeys := n.answered.Load("/v1/prekeys")
	_, devices := n.answered.Load("/v1/identities")
	return prekeys && devices && n.running.Load() == 0
}

// cut ends all connections until down is cleared, and returns how many there were since the last cut.
func (n *network) cut() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.down.Store(true)
	for _, conn := range n.conns {
		_ = conn.Close()
	}
	count := len(n.conns)
	n.conns = nil
	return count
}

// Each connection costs a server a handshake, and after its restart all clients come at once. The
// client must still notice a device that was linked while it was away.
func TestReconnectOpensTwoConnections(t *testing.T) {
	t.Parallel()
	plain, wire := newNode(t).person("alice"), &network{}
	wire.transport.DialContext = wire.dial
	t.Cleanup(func() { wire.cut() })
	cfg := plain
	cfg.HTTPClient = &http.Client{Transport: wire}
	alice := openSecure(t, cfg)
	reconnect := func() {
		waittest.For(t, "the client has noticed the gap", func() error {
			if alice.Status().State == client.StateOnline {
				return errors.New("it is online")
			}
			return nil
		})
		wire.answered.Clear()
		wire.down.Store(false)
		alice.Wake()
		waittest.For(t, "the client has checked its keys", func() error {
			if state := alice.Status().State; state != client.StateOnline || !wire.checked() {
				return fmt.Errorf("it is %v", state)
			}
			return nil
		})
	}

	for range 2 { // the first may interrupt the setup
		wire.cut()
		reconnect()
	}
	if count := wire.cut(); count != 2 {
		t.Errorf("a reconnect opened %d connections, want 2", count)
	}

	tablet := openSecure(t, plain)
	reconnect()
	alice.expect(fmt.Sprintf("unapprovedDevice alice/%d", tablet.Status().Self.Device))
}
