//go:build linux

package clients

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Devices with bad tokens, and connections that stay silent, keep nobody else at their address
// out.
func TestValidTokenGetsIn(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--failures-per-address", "4", "--unauthenticated-per-address", "8")
	tokens := s.People(1, "alice", "bob")
	w := &harness.Caller{T: t, Server: s}
	for range 8 {
		defer silentWebSocket(w, t).Close()
	}
	refused := s.Client("expired")
	if err := refused.Call(t.Context(), "POST", "/v1/messages", strings.Repeat(" ", 256<<10), nil); harness.ProblemCode(err) != "unauthenticated" {
		t.Fatal(err) // by its size, this refusal throttles the address
	}
	header := &websocket.DialOptions{HTTPHeader: http.Header{"Authorization": {"Bearer " + tokens["alice/1"]}}}
	for name, options := range map[string]*websocket.DialOptions{"in hello": nil, "in the header": header} {
		if _, got, err := harness.SayHello(t, s.WS(), tokens["alice/1"], options); !strings.Contains(got, `"welcome"`) {
			t.Errorf("a token %s: %q, %v", name, got, err)
		}
	}
	stream := s.Stream(tokens["bob/1"], "").Begun()
	s.Client(tokens["alice/1"]).Send(t, "bob", "hello")
	if p, err := s.Client(tokens["bob/1"]).Poll(t.Context(), 0, "10s"); stream.Text() != "hello" || len(p.Messages) != 1 {
		t.Errorf("%+v, %v", p, err)
	}
}

// With TLS the server speaks only HTTP/1.1, and its refusals of oversized input reach a client
// that writes everything before it reads.
func TestOversizedInputOverTLS(t *testing.T) {
	t.Parallel()
	cert, key := harness.SelfSigned(t)
	s := harness.NewServer(t, "--tls-cert", cert, "--tls-key", key)
	s.Start()
	harness.Eventually(t, "the server is ready", s.Ready)
	token := s.People(1, "alice")["alice/1"]
	if conn, err := tls.Dial("tcp", s.Address, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}); err == nil {
		t.Errorf("a client that offers only HTTP/2 negotiated %q", conn.ConnectionState().NegotiatedProtocol)
		conn.Close()
	}
	for declared, sent := range map[int]int{10 << 30: 0, 8 << 20: 8 << 20} {
		conn, err := tls.Dial("tcp", s.Address, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2", "http/1.1"}})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if got := conn.ConnectionState().NegotiatedProtocol; got != "http/1.1" {
			t.Fatalf("negotiated %q", got)
		}
		_ = conn.SetDeadline(time.Now().Add(20 * time.Second)) // below the server's wait for a body
		_, err = fmt.Fprintf(conn, "POST /v1/messages HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s", token, declared, strings.Repeat(" ", sent))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(got), "HTTP/1.1 413") || !strings.Contains(string(got), "payload_too_large") {
			t.Errorf("%d bytes declared: %q, %v", declared, got, err)
		}
	}
	insecure := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	for _, size := range []int{600_000, 16 << 20} {
		conn, _, err := harness.SayHello(t, "wss://"+s.Address+"/v1/ws", token, &websocket.DialOptions{HTTPClient: insecure})
		if err == nil {
			err = conn.Write(t.Context(), websocket.MessageText, make([]byte, size))
		}
		for err == nil {
			_, _, err = conn.Read(t.Context())
		}
		if websocket.CloseStatus(err) != websocket.StatusMessageTooBig {
			t.Errorf("a message of %d bytes: %v", size, err)
		}
	}
}

// The admin address refuses web pages, and serves scripts and the names that are configured.
func TestAdminRefusesWebPages(t *testing.T) {
	t.Parallel()
	admin := harness.FreeAddress(t)
	s := harness.NewServer(t, "--admin-host", "ops.example.org")
	s.Args[6] = admin
	s.Restart()
	for i, c := range []struct{ headers, want string }{
		{"Host: " + admin + "\r\nOrigin: http://evil.example\r\nContent-Type: text/plain", "403"},
		{"Host: evil.example", "403"},
		{"Host: " + admin + "\r\nContent-Type: application/x-www-form-urlencoded", "200"},
		{"Host: admin", "200"},
		{"Host: ops.example.org", "200"},
	} {
		conn, err := net.Dial("tcp", admin)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		body := fmt.Sprintf(`{"users":[{"user":"u%d"}]}`, i)
		fmt.Fprintf(conn, "POST /v1/users:bulk HTTP/1.1\r\n%s\r\nContent-Length: %d\r\n\r\n%s", c.headers, len(body), body)
		if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.HasPrefix(line, "HTTP/1.1 "+c.want) {
			t.Errorf("%q: %q, %v", c.headers, line, err)
		}
	}
}

// A browser's EventSource keeps trying while the node is full, and gets in once there is room.
func TestEventSourceRetries(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--concurrent-streams", "1")
	tokens := s.People(1, "alice", "bob")
	occupant := s.Stream(tokens["alice/1"], "").Begun()
	mux := http.NewServeMux()
	mux.Handle("/v1/", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: s.Address})
		r.Out.Header.Set("Authorization", "Bearer "+tokens["bob/1"]) // EventSource cannot set it
	}})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `<!doctype html><script>var seen = "", source = new EventSource("/v1/events");
			for (const name of ["close", "welcome"]) source.addEventListener(name, e => seen += e.data)</script>`)
	})
	site := httptest.NewServer(mux)
	t.Cleanup(site.Close)
	browser := openPage(t, site.URL)
	sees := func(want string) {
		harness.Eventually(t, "the page has "+want, func() error {
			if got := browser.eval("window.seen"); !strings.Contains(got, want) {
				return fmt.Errorf("it has %s", got)
			}
			return nil
		})
	}
	sees(`{"code":1013,"reason":"the node has reached its limit of event streams"}`)
	occupant.Stop()
	sees(`{"welcome":{"user":"bob"`)
}

// Clients without a WebSocket mark as read, type and signal, also across nodes and in groups.
// A polling client gets a whole burst of signals, though the first one ends its poll.
func TestFramesByREST(t *testing.T) {
	t.Parallel()
	c := &harness.Cluster{T: t}
	tokens := c.Add().People(1, "alice", "bob", "carol")
	second := c.Add() // this node leads no shard, so all traffic goes to the first node
	alice, bob, carol := second.Client(tokens["alice/1"]), second.Client(tokens["bob/1"]), second.Client(tokens["carol/1"])
	post := func(from *harness.REST, path, body string, out any) {
		t.Helper()
		harness.Eventually(t, path, func() error { return from.Call(t.Context(), "POST", path, body, out) })
	}
	var group struct{ Group string }
	post(alice, "/v1/groups", `{"members":["bob","carol"]}`, &group)
	inGroup := fmt.Sprintf(`"conversation":{"group":%q}`, group.Group)

	var next uint64
	var polled string
	polls := func(by *harness.REST, want string, before func()) {
		t.Helper()
		harness.Eventually(t, "a poll has "+want, func() error {
			before()
			var p harness.MessagePage
			ctx, cancel := context.WithTimeout(t.Context(), harness.WaitTimeout)
			defer cancel()
			err := by.Call(ctx, "GET", fmt.Sprintf("/v1/messages?wait=0.2s&ephemeral=true&after=%d", next), "", &p)
			if next, polled = max(next, p.Next), polled+harness.JSON(p.Messages); !strings.Contains(polled, want) {
				return fmt.Errorf("%s, %w", polled, err)
			}
			return nil
		})
	}
	polls(carol, `"created"`, func() {})
	polls(carol, `{"typing":{"from":{"user":"alice","device":1},`+inGroup+`,"on":true}}`, func() {
		post(alice, "/v1/typing", "{"+inGroup+`,"on":true}`, nil)
	})
	polls(carol, `"bytes":"MQ=="}},{"signal":{"from":{"user":"alice","device":1},"bytes":"Mg=="}}`, func() {
		post(alice, "/v1/signals", `{"to":{"user":"carol"},"bytes":"MQ=="}`, nil)
		post(alice, "/v1/signals", `{"to":{"user":"carol"},"bytes":"Mg=="}`, nil)
	})

	streamed := make(chan string, 1024)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for ctx.Err() == nil { // the node may refuse it at first
			_ = bob.Events(ctx, "", func(e harness.Event) error { streamed <- e.Data; return nil })
		}
	}()
	harness.Eventually(t, "the stream has typing", func() error {
		post(alice, "/v1/typing", `{"conversation":{"user":"bob"},"on":true}`, nil)
		for len(streamed) > 0 {
			if strings.HasPrefix(<-streamed, `{"typing":{"from":{"user":"alice"`) {
				return nil
			}
		}
		return io.EOF
	})

	post(alice, "/v1/messages", fmt.Sprintf(`{"id":%q,"to":{"user":"bob"}}`, harness.NewID()), nil)
	post(alice, "/v1/messages", harness.GroupMessage(group.Group, "hello"), nil)
	post(bob, "/v1/messages/read", `{"conversation":{"user":"alice"},"order":"1"}`, nil)
	post(bob, "/v1/messages/read", "{"+inGroup+`,"order":"2"}`, nil)
	next, polled = 0, ""
	polls(alice, `"readUpTo":"1"`, func() {})
	harness.Eventually(t, "the group knows who has read", func() error {
		var got struct{ Read []string }
		if err := alice.Call(t.Context(), "GET", "/v1/groups/"+group.Group+"/receipts?order=2", "", &got); harness.JSON(got.Read) != `["bob"]` {
			return fmt.Errorf("%v, %w", got, err)
		}
		return nil
	})
}

// silentWebSocket opens a WebSocket that never sends a hello.
func silentWebSocket(c *harness.Caller, t *testing.T) net.Conn {
	t.Helper()
	return beginRequest(c, t, "GET /v1/ws HTTP/1.1\r\nHost: x\r\n"+strings.Join(harness.HandshakeHeaders, "\r\n")+"\r\n\r\n", "HTTP/1.1 101")
}

// beginRequest sends text on a new connection, checks that the response begins with want, and returns the open connection.
func beginRequest(c *harness.Caller, t *testing.T, text, want string) net.Conn {
	t.Helper()
	conn := c.Dial(t)
	if _, err := io.WriteString(conn, text); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(conn).ReadString('\n'); err != nil || !strings.HasPrefix(line, want) {
		t.Fatalf("%q %v", line, err)
	}
	return conn
}
