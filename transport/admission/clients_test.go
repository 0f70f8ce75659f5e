package admission

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
)

func TestClientTable(t *testing.T) {
	addr := netip.MustParseAddr
	g := newClientTable(Config{Unauthenticated: 3, Handshakes: 2, FailedAttempts: 1000, Clock: time.Now})
	if _, v := g.begin(netip.Addr{}); v != admitted {
		t.Error("a Unix socket has no address to limit")
	}
	a, _ := g.begin(addr("2001:db8::1"))
	b, _ := g.begin(addr("2001:db8::ffff:1"))
	if a != b {
		t.Error("two addresses of one /64 are counted separately")
	}
	if _, v := g.begin(addr("2001:db8::2")); v != tooMany {
		t.Error("a third handshake")
	}
	if _, v := g.begin(addr("2001:db8:0:1::1")); v != admitted {
		t.Error("another /64 is refused")
	}
	v4, _ := g.begin(addr("192.0.2.1"))
	if mapped, _ := g.begin(addr("::ffff:192.0.2.1")); mapped != v4 {
		t.Error("an IPv4-mapped address is counted separately")
	}
	g.update(a, -1, 0, 0)
	g.update(b, -1, +1, 0)
	g.update(b, 0, -1, 0)
	if _, known := g.byAddr[addr("2001:db8::")]; known {
		t.Error("an address without connections is remembered")
	}
	for i := range 1000 { // entries are used again
		h, _ := g.begin(addr(fmt.Sprintf("198.51.100.%d", i%250)))
		g.update(h, -1, 0, 0)
	}
	if len(g.entries) > 5 {
		t.Errorf("%d entries", len(g.entries))
	}
}

func TestFailedConnectionsThrottleAnAddress(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	g := newClientTable(Config{Unauthenticated: 100, Handshakes: 100, FailedAttempts: 64, Clock: func() time.Time { return now }})
	addr := netip.MustParseAddr("192.0.2.1")
	come := func(n int, end func(Ticket)) (refused int) {
		for range n {
			h, v := g.begin(addr)
			if v == throttled {
				refused++
				continue
			}
			end(h)
		}
		return refused
	}
	silent := func(h Ticket) { g.update(h, -1, +1, 0); g.update(h, 0, -1, 1) }
	honest := func(h Ticket) { g.update(h, -1, +1, 0); g.update(h, 0, -1, 0) }
	aborted := func(h Ticket) { g.update(h, -1, 0, 0) }
	failed := func(h Ticket) { g.update(h, -1, 0, 1) }
	for i, step := range []struct {
		after   time.Duration
		times   int
		end     func(Ticket)
		refused int
	}{
		{0, 19_000, honest, 0}, // a storm behind one address
		{0, 19_000, aborted, 0},
		{0, 40, silent, 0},
		{0, 20, failed, 0},
		{0, 10, silent, 6},
		{0, 10, honest, 10}, // they share the address
		{time.Second, 5, silent, 3},
		{time.Second, 100, honest, 0}, // the score has decayed below the limit
		{time.Minute, 100, silent, 36},
	} {
		now = now.Add(step.after)
		if refused := come(step.times, step.end); refused != step.refused {
			t.Errorf("step %d: %d of %d are refused, want %d", i, refused, step.times, step.refused)
		}
	}
}

// An address is forgotten once its score has decayed, or earlier if the table is full.
func TestPenalizedAddressesAreBounded(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	g := newClientTable(Config{Unauthenticated: 1, Handshakes: 1, FailedAttempts: 8, Clock: func() time.Time { return now }})
	visit := func(i int) {
		h, _ := g.begin(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}))
		g.update(h, -1, 0, 1)
	}
	for i := range limits.PenalizedAddresses + 5000 {
		visit(i)
	}
	if n := len(g.byAddr); n > limits.PenalizedAddresses+2 {
		t.Errorf("%d addresses are remembered", n)
	}
	now = now.Add(decayTime)
	for i := range limits.PenalizedAddresses {
		visit(i % 10)
	}
	if n := len(g.byAddr); n > 20 {
		t.Errorf("%d addresses are remembered after their scores decayed", n)
	}
}
