package admission

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
)

// tarpitServer refuses requests without a good token, except at /public.
func tarpitServer(t *testing.T, failedAttempts int) (*server, *Gate) {
	g, _ := newGate(failedAttempts, limits.AcceptRate)
	return serveBehind(t, g, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer good" || r.URL.Path == "/public" {
			fmt.Fprint(w, "yes")
			return
		}
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "no")
	}), g
}

func ask(token string) string {
	return "GET /v1/x HTTP/1.1\r\nHost: here\r\nAuthorization: " + token + "\r\n\r\n"
}

// An address with many refused requests is delayed; other addresses are not.
func TestRefusedRequestsThrottleAnAddress(t *testing.T) {
	t.Parallel()
	h, c := tarpitServer(t, 3)
	for range 20 { // none of these is refused
		h.answer(h.from(1, ask("Bearer good")), "yes")
	}
	if c.clients.isThrottled(netip.MustParseAddr("127.0.0.1")) {
		t.Error("successful requests throttled the address")
	}
	greedy := h.from(1, "")
	again := func() {
		if _, err := io.WriteString(greedy, ask("Bearer bad")); err != nil {
			t.Fatal(err)
		}
	}
	for range 48 { // as much as three connections
		if c.clients.isThrottled(netip.MustParseAddr("127.0.0.1")) {
			t.Fatal("throttled too soon")
		}
		again()
		h.answer(greedy, "no")
	}
	if n := c.tarpitted.Load(); n != 0 {
		t.Fatalf("%d are delayed", n)
	}
	again()
	h.eventually("it is delayed", func() bool { return c.tarpitted.Load() == 1 })
	h.answer(h.from(2, ask("Bearer bad")), "no")
	if n := c.tarpitted.Load(); n != 1 {
		t.Errorf("%d are delayed", n)
	}
	h.answer(greedy, "no") // and is served
}

func TestRefusedBodiesCountBySize(t *testing.T) {
	t.Parallel()
	h, c := tarpitServer(t, 20)
	text := "POST /v1/x HTTP/1.1\r\nHost: here\r\nContent-Length: 524288\r\n\r\n" + strings.Repeat("x", 512<<10)
	h.answer(h.from(1, text), "no")
	again := h.from(1, ask("Bearer bad"))
	h.eventually("it is delayed", func() bool { return c.tarpitted.Load() == 1 })
	h.answer(again, "no")
}

// A successful request needs no token to be free, and a handshake is scored by Admit instead.
func TestTarpitIgnoresSuccessesAndHandshakes(t *testing.T) {
	h, g := tarpitServer(t, 1)
	for range 20 {
		h.answer(h.from(1, "GET /public HTTP/1.1\r\nHost: here\r\n\r\n"), "yes")
		h.answer(h.from(1, "GET /handshake HTTP/1.1\r\nHost: here\r\n\r\n"), "no")
	}
	if g.clients.isThrottled(netip.MustParseAddr("127.0.0.1")) {
		t.Error("the address is throttled")
	}
}

// Each delayed request holds a goroutine and a connection, so their number is bounded.
func TestTarpitIsBounded(t *testing.T) {
	h, c := tarpitServer(t, 1)
	for range 16 {
		h.answer(h.from(1, ask("Bearer bad")), "no")
	}
	c.tarpitted.Store(limits.Tarpitted)
	conn := h.from(1, ask("Bearer bad"))
	b, err := io.ReadAll(conn) // to its end: the connection is closed
	for _, want := range []string{"429 Too Many Requests", "Connection: close", "too many failed requests"} {
		if err != nil || !strings.Contains(string(b), want) {
			t.Errorf("%q, %v, want %q", b, err, want)
		}
	}
	c.tarpitted.Store(0)
}

// The score is capped and decays, and the address is then forgotten.
func TestScoreDecays(t *testing.T) {
	var now clock
	g := newClientTable(Config{FailedAttempts: 4, Unauthenticated: 8, Handshakes: 8, Clock: now.now})
	a := netip.MustParseAddr("192.0.2.1")
	for range 1000 {
		g.penalize(a, 1)
	}
	if !g.isThrottled(a) || g.isThrottled(netip.MustParseAddr("192.0.2.2")) {
		t.Error("the wrong address is throttled")
	}
	now.advance(decayTime + time.Second)
	g.penalize(netip.MustParseAddr("192.0.2.3"), 1)
	if g.isThrottled(a) {
		t.Error("the score did not decay")
	}
	now.advance(2 * decayTime)
	for range 8 {
		g.penalize(netip.MustParseAddr("192.0.2.4"), 1)
	}
	if len(g.byAddr) > 2 {
		t.Errorf("%d addresses are remembered", len(g.byAddr))
	}
}

// One refused request from each of many addresses does not overflow the table.
func TestRefusedRequestsFromManyAddresses(t *testing.T) {
	var now clock
	g := newClientTable(Config{FailedAttempts: 4, Unauthenticated: 8, Handshakes: 8, Clock: now.now})
	for i := range 3 * limits.PenalizedAddresses {
		g.penalize(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}), 1)
	}
	if n := len(g.byAddr); n > limits.PenalizedAddresses+2 {
		t.Errorf("%d addresses are remembered", n)
	}
}
