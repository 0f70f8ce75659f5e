package admission

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/internal/address"
)

// The operator hears of clients that cannot get in, but not of a flood that they get past.
func TestShutOut(t *testing.T) {
	crowded, quiet := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("198.51.100.1")
	admit := func(g *Gate, from netip.Addr) (Ticket, bool) {
		r := httptest.NewRequest(http.MethodGet, "/handshake", nil)
		r.RemoteAddr = netip.AddrPortFrom(from, 1).String()
		return g.Admit(httptest.NewRecorder(), r)
	}
	for _, c := range []struct {
		name                   string
		lost                   int // connections of the crowded subnet
		hadTurn, full          bool
		fromCrowded, fromQuiet int // clients that try
		want                   bool
	}{
		{name: "a flood alone", lost: 1000, hadTurn: true},
		{name: "a flood that clients get past", lost: 1000, hadTurn: true, fromQuiet: 20},
		{name: "a flood with a few clients beside it", lost: 1000, hadTurn: true, fromCrowded: 15, fromQuiet: 200},
		{name: "all clients behind one proxy", lost: 100, hadTurn: true, fromCrowded: 20, want: true},
		{name: "more subnets than turns", lost: 100, fromQuiet: 200, want: true},
		{name: "a few losses", lost: shutOutMin - 1},
		{name: "the connection limit", full: true, fromQuiet: 20, want: true},
	} {
		g, clock := newGate(limits.FailedAttempts, limits.AcceptRate)
		if c.full {
			g.cfg.MaxConns = 1
		}
		for range c.lost {
			g.lost(address.Network(crowded), c.hadTurn)
		}
		clock.advance(outcomePeriod)
		for from, n := range map[netip.Addr]int{crowded: c.fromCrowded, quiet: c.fromQuiet} {
			for range n {
				if ticket, ok := admit(g, from); ok {
					g.Opened(ticket, 1)
					g.Authenticated(ticket, 1)
				}
			}
		}

		if got := g.ShutOut(); got != c.want {
			t.Errorf("%s: shut out is %v", c.name, got)
		}
		if clock.advance(2 * outcomePeriod); g.ShutOut() {
			t.Errorf("%s: it is still reported after it has ended", c.name)
		}
	}
}
