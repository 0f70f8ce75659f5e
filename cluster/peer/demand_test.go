package peer

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// An on-demand link closes its stream when it is unused, and continues in order afterwards.
func TestOnDemand(t *testing.T) {
	a, b := start(t, "a", 1, func(c *Config) { c.Silence = 300 * time.Millisecond }), start(t, "b", 1, nil)
	a.SetPeers(map[string]string{"b": b.address}, "b")
	b.SetPeers(map[string]string{"a": a.address}, "a")
	for n := range 2 {
		if err := a.Send("b", body(n)); err != nil {
			t.Fatal(err)
		}
		b.until(func() bool { return len(b.got) > n })
		waittest.Until(t, "the idle stream ends", func() bool {
			if a.hasStreamFrom("b") {
				t.Fatal("an unused link has a stream")
			}
			return !b.hasStreamFrom("a")
		})
	}
	if !slices.Equal(b.got, []int{0, 1}) {
		t.Errorf("received %v", b.got)
	}
}

// slowConn delays the first read.
type slowConn struct {
	net.Conn
	delay func()
}

func (c slowConn) Read(b []byte) (int, error) {
	c.delay()
	return c.Conn.Read(b)
}

// A peer that lacks CPU is slow to answer a handshake. Dialing again would add to its work.
func TestSlowHandshakeIsNotRepeated(t *testing.T) {
	const silence = 500 * time.Millisecond
	var dialed atomic.Int32
	delay := sync.OnceFunc(func() { <-time.After(2 * silence) })
	a, b := start(t, "a", 1, func(c *Config) {
		c.Silence = silence
		c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			dialed.Add(1)
			conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
			return slowConn{conn, delay}, err
		}
	}), start(t, "b", 1, nil)
	meet(b, a)
	if err := a.Send("b", body(0)); err != nil {
		t.Fatal(err)
	}
	b.until(func() bool { return len(b.got) == 1 })
	if n := dialed.Load(); n != 1 {
		t.Errorf("dialed %d times", n)
	}
}

// A message that may wait keeps its place, and arrives even if nothing follows it.
func TestSendSoon(t *testing.T) {
	a, b := start(t, "a", 1, nil), start(t, "b", 1, nil)
	meet(a, b)
	for n, send := range []func(string, []byte) error{a.SendSoon, a.Send, a.SendSoon, a.SendSoon} {
		if err := send("b", body(n)); err != nil {
			t.Fatal(err)
		}
		if n > 0 {
			b.until(func() bool { return len(b.got) > n })
		}
	}
	if !slices.Equal(b.got, []int{0, 1, 2, 3}) {
		t.Errorf("received %v", b.got)
	}
}
