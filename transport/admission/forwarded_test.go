package admission

import (
	"fmt"
	"net/http"
	"net/netip"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Only what trusted proxies wrote is believed, by the handlers and by the accept queue.
func TestForwarded(t *testing.T) {
	g, _ := newGate(limits.FailedAttempts, limits.AcceptRate)
	g.cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("10.0.0.0/8")}
	h := serveBehind(t, g, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, RemoteAddr(r).Addr(), " ", r.URL.Scheme)
	})
	const name = "X-Forwarded-For: "
	for _, c := range []struct {
		peer                    byte
		headers, client, scheme string
	}{
		{1, "Accept: */*", "127.0.0.1", ""},
		{1, name + "192.0.2.1\r\nX-Forwarded-Proto: HTTPS, http", "192.0.2.1", "https"},
		{2, name + "192.0.2.1\r\nX-Forwarded-Proto: https", "127.0.0.2", ""},
		{1, name + "198.51.100.1, 192.0.2.1,10.1.1.1,", "192.0.2.1", ""},
		{1, name + "198.51.100.1\r\nx-forwarded-for:192.0.2.1:4711", "192.0.2.1", ""},
		{1, name + "[2001:db8::1]:4711", "2001:db8::1", ""},
		{1, name + "[2001:db8::1]", "2001:db8::1", ""},
		{1, name + "2001:db8::1, ::ffff:10.0.0.1", "2001:db8::1", ""},
		{1, name + "192.0.2.1, unknown, 10.0.0.1", "10.0.0.1", ""},
		{1, name + "10.0.0.2, 10.0.0.1\r\nX-Forwarded-Proto: gopher", "10.0.0.2", ""},
	} {
		request := half + c.headers + "\r\n\r\n"
		h.answer(h.from(int(c.peer), request), c.client+" "+c.scheme)
		peer := netip.AddrFrom4([4]byte{127, 0, 0, c.peer})
		if got, _ := g.clientOf(peer, []byte(request+name+"203.0.113.1\r\n")); got.String() != c.client {
			t.Errorf("%q is queued under %v", c.headers, got)
		}
		if got, _ := g.clientOf(peer, []byte(half+c.headers)); got != peer {
			t.Errorf("the incomplete head %q is queued under %v", c.headers, got)
		}
	}
	h.pending.mu.Lock()
	defer h.pending.mu.Unlock()
	if h.pending.byAddr[netip.MustParseAddr("127.0.0.1")] != nil {
		t.Error("the proxy's idle connections count as one client's")
	}
}
