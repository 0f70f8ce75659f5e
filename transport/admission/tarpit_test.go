package admission

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// tarpitServer refuses requests without a good token, except at /public.
func tarpitServer(t *testing.T, failedAttempts int) (*server, *Gate) {
	g, _ := newGate(failedAttempts, limits.AcceptRate)
	g.cfg.Device = func(token string) string { return map[string]string{"good": "alice/1", "rude": "mallory/1"}[token] }
	g.ExemptBackends(func(token string) bool { return token == "key" })
	return serveBehind(t, g, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer good" || r.URL.Path == "/public" || r.URL.Path == "/readyz" {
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
	if c.clients.isThrottled(byAddress(netip.MustParseAddr("127.0.0.1"))) {
		t.Error("successful requests throttled the address")
	}
	greedy := h.from(1, "")
	again := func() {
		if _, err := io.WriteString(greedy, ask("Bearer bad")); err != nil {
			t.Fatal(err)
		}
	}
	for range 48 { // as much as three connections
		if c.clients.isThrottled(byAddress(netip.MustParseAddr("127.0.0.1"))) {
			t.Fatal("throttled too soon")
		}
		again()
		h.answer(greedy, "no")
	}
	if n := c.tarpitted.Load(); n != 0 {
		t.Fatalf("%d are delayed", n)
	}
	again()
	waittest.Until(h.t, "it is delayed", func() bool { return c.tarpitted.Load() == 1 })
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
	waittest.Until(h.t, "it is delayed", func() bool { return c.tarpitted.Load() == 1 })
	h.answer(again, "no")
}

// A successful request needs no token to be free, and a handshake is scored by Admit instead.
// The refusals of a backend are free too.
func TestTarpitIgnoresSuccessesAndHandshakes(t *testing.T) {
	h, g := tarpitServer(t, 1)
	for range 20 {
		h.answer(h.from(1, "GET /public HTTP/1.1\r\nHost: here\r\n\r\n"), "yes")
		h.answer(h.from(1, ask("Bearer key")), "no")
		h.answer(h.from(1, "GET /handshake HTTP/1.1\r\nHost: here\r\n\r\n"), "no")
	}
	if g.clients.isThrottled(byAddress(netip.MustParseAddr("127.0.0.1"))) {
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
	a := byAddress(netip.MustParseAddr("192.0.2.1"))
	for range 1000 {
		g.penalize(a, 1)
	}
	if !g.isThrottled(a) || g.isThrottled(byAddress(netip.MustParseAddr("192.0.2.2"))) {
		t.Error("the wrong address is throttled")
	}
	now.advance(decayTime + time.Second)
	g.penalize(byAddress(netip.MustParseAddr("192.0.2.3")), 1)
	if g.isThrottled(a) {
		t.Error("the score did not decay")
	}
	now.advance(2 * decayTime)
	for range 8 {
		g.penalize(byAddress(netip.MustParseAddr("192.0.2.4")), 1)
	}
	if len(g.byID) > 2 {
		t.Errorf("%d addresses are remembered", len(g.byID))
	}
}

// One refused request from each of many addresses does not overflow the table.
func TestRefusedRequestsFromManyAddresses(t *testing.T) {
	var now clock
	g := newClientTable(Config{FailedAttempts: 4, Unauthenticated: 8, Handshakes: 8, Clock: now.now})
	for i := range 3 * limits.PenalizedAddresses {
		g.penalize(byAddress(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})), 1)
	}
	if n := len(g.byID); n > limits.PenalizedAddresses+2 {
		t.Errorf("%d addresses are remembered", n)
	}
}

// With the tarpit full, a delayed request would be refused. Valid tokens and probes are not
// delayed, unless the token's own requests keep failing.
func TestValidTokenPassesAThrottledAddress(t *testing.T) {
	h, g := tarpitServer(t, 1)
	g.clients.penalize(byAddress(netip.MustParseAddr("127.0.0.1")), 2)
	g.tarpitted.Store(limits.Tarpitted)
	for range 16 {
		h.answer(h.from(1, ask("Bearer rude")), "no")
	}
	if b, _ := io.ReadAll(h.from(1, ask("Bearer rude"))); !strings.Contains(string(b), "429") {
		t.Errorf("a device whose requests keep failing: %q", b)
	}
	h.answer(h.from(1, ask("Bearer good")), "yes")
	h.answer(h.from(1, "GET /readyz HTTP/1.1\r\nHost: here\r\n\r\n"), "yes")
}

// A handshake with a valid token is admitted whatever the others at its address have done. One
// without a token is admitted while there is room.
func TestValidTokenIsAdmitted(t *testing.T) {
	_, g := tarpitServer(t, 1)
	g.clients.penalize(byAddress(netip.MustParseAddr("192.0.2.1")), 2) // httptest's client
	g.tarpitted.Store(limits.Tarpitted)
	admitted := func(token string) (n int) {
		for range 2 * limits.Handshakes {
			r := httptest.NewRequest(http.MethodGet, "/handshake", nil)
			r.Header.Set("Authorization", "Bearer "+token)
			if _, ok := g.Admit(httptest.NewRecorder(), r); ok {
				n++
			}
		}
		return n
	}
	if n := admitted("bad"); n != limits.Handshakes {
		t.Errorf("%d handshakes without a valid token", n)
	}
	for _, token := range []string{"rude", "good"} {
		if n := admitted(token); n != limits.UnauthenticatedPerDevice {
			t.Errorf("%d handshakes of %s", n, token)
		}
	}
	if want := limits.Handshakes + 2*limits.UnauthenticatedPerDevice; g.Slots() != want {
		t.Errorf("%d slots, want %d", g.Slots(), want)
	}
}
