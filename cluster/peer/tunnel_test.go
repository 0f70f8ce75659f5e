package peer

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
)

const tunnelWindow = 256 << 10

// TestMain checks that no goroutine of a tunnel is left.
func TestTunnel(t *testing.T) {
	ends := make(chan net.Conn, 1)
	accept := func(c *Config) { c.Tunneled = func(conn net.Conn) { ends <- conn } }
	a, b, stranger := start(t, "a", 1, nil), start(t, "b", 1, accept), start(t, "c", 1, nil)
	meet(a, b)
	if _, err := a.Tunnel(t.Context(), "c", tunnelWindow); !errors.Is(err, ErrUnknown) {
		t.Errorf("a tunnel to an unknown node: %v", err)
	}
	stranger.SetPeers(map[string]string{"b": b.address})
	if _, err := stranger.Tunnel(t.Context(), "b", tunnelWindow); err == nil || !strings.Contains(err.Error(), "FailedPrecondition") {
		t.Errorf("a tunnel from an unknown node: %v", err)
	}

	near, err := a.Tunnel(t.Context(), "b", tunnelWindow)
	if err != nil {
		t.Fatal(err)
	}
	far := <-ends
	var others sync.WaitGroup
	others.Go(func() { _, _ = io.Copy(far, far) })
	sent := bytes.Repeat([]byte("0123456789abc"), 3*tunnelWindow/13)
	others.Go(func() { _, _ = near.Write(sent) })
	got := make([]byte, len(sent))
	if _, err := io.ReadFull(near, got); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("the echo differs: %v", err)
	}
	if err := near.Close(); err != nil {
		t.Error(err)
	}
	others.Wait() // the far end has seen the close
}
