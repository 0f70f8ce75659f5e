package admission

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

func TestClientTable(t *testing.T) {
	g := newClientTable(Config{Unauthenticated: 3, Handshakes: 2, FailedAttempts: 1000, Clock: time.Now})
	begin := func(addr string) Ticket {
		ticket, _, _ := g.begin(byAddress(netip.MustParseAddr(addr)))
		return ticket
	}
	if _, _, ok := g.begin(byAddress(netip.Addr{})); !ok {
		t.Error("a Unix socket has no address to limit")
	}
	a, b := begin("2001:db8::1"), begin("2001:db8::ffff:1")
	if a != b {
		t.Error("two addresses of one /64 are counted separately")
	}
	if begin("2001:db8::2") != 0 {
		t.Error("a third handshake")
	}
	if begin("2001:db8:0:1::1") == 0 {
		t.Error("another /64 is refused")
	}
	if begin("192.0.2.1") != begin("::ffff:192.0.2.1") {
		t.Error("an IPv4-mapped address is counted separately")
	}
	g.update(a, -1, 0)
	g.opened(b, 1)
	g.settle(b, 1)
	if _, known := g.byID[byAddress(netip.MustParseAddr("2001:db8::"))]; known {
		t.Error("an address without connections is remembered")
	}
	for i := range 1000 { // entries are used again
		g.update(begin(fmt.Sprintf("198.51.100.%d", i%250)), -1, 0)
	}
	if len(g.entries) > 5 {
		t.Errorf("%d entries", len(g.entries))
	}
}

// At the limit, the oldest silent connection makes room once it has had time to send hello.
func TestOldestUnauthenticatedIsEvicted(t *testing.T) {
	var now clock
	g := newClientTable(Config{Unauthenticated: 3, Handshakes: 3, FailedAttempts: 8, Clock: now.now})
	id := byAddress(netip.MustParseAddr("192.0.2.1"))
	var ticket Ticket
	open := func(conn, wantEvicted uint64) {
		t.Helper()
		var evicted uint64
		if ticket, evicted, _ = g.begin(id); ticket == 0 || evicted != wantEvicted {
			t.Fatalf("connection %d: ticket %d, evicts %d, want %d", conn, ticket, evicted, wantEvicted)
		}
		g.opened(ticket, conn)
	}
	open(1, 0)
	open(2, 0)
	open(3, 0)
	if _, _, ok := g.begin(id); ok {
		t.Fatal("a connection was evicted within its grace")
	}
	now.advance(helloGrace)
	g.settle(ticket, 1)
	open(4, 0)
	open(5, 2)
	open(6, 3)
	for conn := range uint64(5) {
		g.settle(ticket, conn+2)
	}
	if len(g.byID) != 0 {
		t.Error("the address is remembered without connections")
	}
}

// An address is throttled by failed connections only, however many succeed.
func TestFailedConnectionsThrottleAnAddress(t *testing.T) {
	var now clock
	g := newClientTable(Config{Unauthenticated: 100, Handshakes: 100, FailedAttempts: 64, Clock: now.now})
	id := byAddress(netip.MustParseAddr("192.0.2.1"))
	for i, step := range []struct {
		after     time.Duration
		times     int
		failures  float64
		throttled bool
	}{
		{0, 19_000, 0, false}, // a storm behind one address
		{0, 63, 1, false},
		{0, 1, 1, true},
		{time.Second, 100, 0, false}, // the score has decayed below the limit
		{0, 2, 1, true},
	} {
		now.advance(step.after)
		for range step.times {
			ticket, _, _ := g.begin(id)
			g.opened(ticket, 1)
			g.update(ticket, 0, step.failures)
			g.settle(ticket, 1)
		}
		if g.isThrottled(id) != step.throttled {
			t.Errorf("step %d: want throttled %v", i, step.throttled)
		}
	}
}

// An address is forgotten once its score has decayed, or earlier if the table is full.
func TestPenalizedAddressesAreBounded(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	g := newClientTable(Config{Unauthenticated: 1, Handshakes: 1, FailedAttempts: 8, Clock: func() time.Time { return now }})
	visit := func(i int) {
		h, _, _ := g.begin(byAddress(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})))
		g.update(h, -1, 1)
	}
	for i := range limits.PenalizedAddresses + 5000 {
		visit(i)
	}
	if n := len(g.byID); n > limits.PenalizedAddresses+2 {
		t.Errorf("%d addresses are remembered", n)
	}
	now = now.Add(decayTime)
	for i := range limits.PenalizedAddresses {
		visit(i % 10)
	}
	if n := len(g.byID); n > 20 {
		t.Errorf("%d addresses are remembered after their scores decayed", n)
	}
}
