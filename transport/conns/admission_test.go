package conns

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/ws"
)

// A new connection takes the place of the oldest one from its address that has not authenticated.
func TestUnauthenticatedAreLimited(t *testing.T) {
	n := start(t, Config{Unauthenticated: 2}, &recorder{})
	_, known := n.open()
	n.on(func() { n.conns.Authenticated(known); n.conns.Authenticated(known) })
	oldest, oldestID := n.open()
	n.open()
	n.pass(limits.TarpitDelay)
	c := n.dialRaw()
	c.raw([]byte(request(Path)))
	if res := c.response(); res.StatusCode != http.StatusSwitchingProtocols {
		t.Fatal(res.Status)
	}
	oldest.expectClose(ws.CloseTryLater)
	// The 101 is written before the loop gets the connection.
	n.eventually("the other three are open", func() bool { return n.conns.table.findOpen(oldestID) == nil && n.conns.counts.open == 3 })
}

func TestConnectionsAreLimited(t *testing.T) {
	n := start(t, Config{Conns: 1}, &recorder{})
	first, _ := n.open()
	c := n.dialRaw()
	c.raw([]byte(request(Path)))
	if res := c.response(); res.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("%v", res.Status)
	}
	_ = first.conn.Close()
	n.next("closed")
	n.open()
}

func TestThrottledHandshakeIsOnlyDelayed(t *testing.T) {
	n := start(t, Config{FailedAttempts: 2}, &recorder{})
	for range 2 {
		c, _ := n.open()
		_ = c.conn.Close()
		n.next("closed")
	}
	c := n.dialRaw()
	before := time.Now()
	c.raw([]byte(request(Path)))
	res := c.response()
	if took := time.Since(before); res.StatusCode != http.StatusSwitchingProtocols || took < limits.TarpitDelay {
		t.Errorf("%v after %v, %v", res.Status, took, res.Header)
	}
}

// A proxied client is counted under its own address, and still uses epoll.
func TestThroughAProxy(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		cfg.Proxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		n := start(t, cfg, &recorder{})
		c := n.dialTCP()
		c.raw([]byte("PROXY TCP4 192.0.2.7 127.0.0.1 12345 80\r\n"))
		c = n.withTLS(c)
		c.raw([]byte(request(Path)))
		c.raw(frame(ws.Text, "early"))
		c.response()
		opened := n.next("opened")
		if opened.info.Remote.String() != "192.0.2.7:12345" || isNetConn(opened.id) != cfg.Portable {
			t.Errorf("%+v", opened)
		}
		if got := n.next("message"); got.data != "early" {
			t.Errorf("%+v", got)
		}
		n.on(func() { n.conns.Close(opened.id, 1012, "") })
		c.expectClose(1012)
		n.next("closed")

		bare := n.dialTCP()
		bare.raw([]byte(request(Path)))
		if op, b, err := bare.read(); err == nil {
			t.Errorf("%v %q without a header", op, b)
		}
	})
}

// A PROXY header from another network is not trusted, and is not valid HTTP either.
func TestProxyHeaderFromElsewhere(t *testing.T) {
	n := start(t, Config{Proxies: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}, &recorder{})
	c := n.dialRaw()
	c.raw([]byte("PROXY TCP4 192.0.2.7 127.0.0.1 12345 80\r\n" + request(Path)))
	if res := c.response(); res.StatusCode != 400 {
		t.Errorf("%v", res.Status)
	}
	n.silent()
}

// Messages of an established connection turn the accept rate on, also just after a ping.
func TestLoadLimitsTheAcceptRate(t *testing.T) {
	n := start(t, Config{Heartbeat: establishedAfter, AcceptRate: 1}, &recorder{})
	c, id := n.open()
	n.on(func() { n.conns.Authenticated(id) })
	n.pass(establishedAfter)
	c.expect(ws.Ping, "")
	for range limits.LoadedRate {
		c.send("message")
		n.next("message")
	}
	n.pass(time.Second)
	n.open() // takes the burst of one
	late := n.dialRaw()
	late.raw([]byte(request(Path)))
	_ = late.conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if _, err := late.in.Peek(1); err == nil {
		t.Error("a connection was accepted under load")
	}
	n.pass(time.Second)
	n.next("opened")
}

// A client that has just connected is not load, or a mass reconnect would throttle itself.
func TestEstablished(t *testing.T) {
	const now = tick(10_000)
	old := now - ticks(establishedAfter)
	for r, want := range map[record]bool{
		{flags: isAuthenticated, pinged: old}:             true,
		{flags: isAuthenticated | wasPinged, pinged: now}: true,
		{flags: isAuthenticated, pinged: now}:             false,
		{pinged: old}:                                     false,
	} {
		if r.established(now) != want {
			t.Errorf("flags %b, pinged at %d: want %v", r.flags, r.pinged, want)
		}
	}
}

// A request that only resembles a handshake must not bypass the tarpit.
func TestIsHandshake(t *testing.T) {
	for line, want := range map[[2]string]bool{
		{"GET", Path}: true, {"POST", Path}: false, {"GET", "/v1/%77s"}: false, {"GET", EchoPath}: false, // echo is off
	} {
		if (&Conns{}).isHandshake(httptest.NewRequest(line[0], line[1], nil)) != want {
			t.Errorf("%v: want %v", line, want)
		}
	}
}
