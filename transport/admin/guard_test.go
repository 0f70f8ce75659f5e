package admin

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Web pages are refused, and scripts, ctl and monitoring are not.
func TestGuard(t *testing.T) {
	loopback, everywhere, socket := &net.TCPAddr{IP: net.IPv6loopback}, &net.TCPAddr{IP: net.IPv4zero}, &net.UnixAddr{Name: "admin.sock"}
	const post, local = "POST /v1/users:bulk", "127.0.0.1:9090"
	for _, c := range []struct {
		bound               net.Addr
		call, host, headers string
		want                int
	}{
		{loopback, post, local, "Content-Type: application/x-www-form-urlencoded", 200},
		{loopback, post, local, "Content-Type: text/plain|Sec-Fetch-Mode: cors", 200}, // Node's fetch
		{loopback, post, "admin", "", 200},
		{loopback, post, "LOCALHOST.:9090", "", 200},
		{loopback, post, "[::1]:9090", "", 200},
		{loopback, post, "ops.example.org:8443", "", 200},
		{loopback, post, local, "Origin: http://" + local, 200},
		{loopback, post, local, "Origin: https://ops.example.org|Sec-Fetch-Site: same-origin", 200}, // a proxy replaced the Host
		{loopback, "GET /v1/status", local, "Sec-Fetch-Site: cross-site|Sec-Fetch-Dest: document", 200},
		{loopback, "GET /metrics", "evil.example", "Origin: http://other.example", 200},
		{loopback, "HEAD /readyz", "evil.example", "", 200},
		{everywhere, post, "node1.internal", "", 200},
		{socket, post, "anything", "", 200},

		{loopback, post, local, "Origin: http://evil.example|Content-Type: text/plain", 403},
		{everywhere, post, "node1.internal", "Origin: http://evil.example", 403},
		{socket, post, "admin", "Origin: null", 403},
		{loopback, post, local, "Origin: http://127.0.0.1:3000", 403},
		{loopback, post, local, "Sec-Fetch-Site: same-site", 403},
		{loopback, post, local, "Sec-Fetch-Site: cross-site|Sec-Fetch-Dest: document", 403}, // a form
		{loopback, "GET /debug/pprof/profile", local, "Sec-Fetch-Site: cross-site|Sec-Fetch-Dest: image", 403},
		{loopback, post, "evil.example:9090", "Origin: http://evil.example:9090|Sec-Fetch-Site: same-origin", 403},
		{loopback, "GET /v1/status", "127.0.0.1.evil.example", "", 403},
		{loopback, "GET /metrics/../v1/status", "evil.example", "", 403},
	} {
		method, path, _ := strings.Cut(c.call, " ")
		r := httptest.NewRequest(method, path, nil)
		r.Host = c.host
		for h := range strings.SplitSeq(c.headers, "|") {
			name, value, _ := strings.Cut(h, ": ")
			r.Header.Set(name, value)
		}
		out, served := httptest.NewRecorder(), false
		Guard(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served = true }), c.bound, []string{"Ops.example.org"}).ServeHTTP(out, r)
		if out.Code != c.want || served != (c.want == 200) {
			t.Errorf("%+v: status %d, served %v", c, out.Code, served)
		}
	}
}

// A client that writes a whole oversized import before it reads gets 413, and no reset.
func TestOversizedBodyGetsItsAnswer(t *testing.T) {
	s := httptest.NewServer(Guard(http.NotFoundHandler(), nil, nil))
	defer s.Close()
	conn, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	const size = 16 << 20
	if _, err := fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: admin\r\nContent-Length: %d\r\n\r\n%s", size, make([]byte, size)); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(got), "HTTP/1.1 413") {
		t.Errorf("%q, %v", got, err)
	}
}
