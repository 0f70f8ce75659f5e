package admission

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// server is an HTTP server behind Guard.
type server struct {
	t       *testing.T
	pending *pendingHTTP
	addr    string
	serve   chan func(http.ResponseWriter, *http.Request) // the next request's handler
}

// anyBody allows every request the largest body.
func anyBody(*http.Request) int { return limits.Body }

func newServer(t *testing.T, most, perAddress, bodies int) *server {
	serve := make(chan func(http.ResponseWriter, *http.Request), 16)
	g, _ := newGate(limits.FailedAttempts, limits.AcceptRate)
	g.pending = newPendingHTTP(most, perAddress, bodies, prometheus.NewCounter(prometheus.CounterOpts{}))
	h := listen(t, g, func(l net.Listener) net.Listener { return l }, func(w http.ResponseWriter, r *http.Request) {
		select {
		case f := <-serve:
			f(w, r)
		default:
			n, err := io.Copy(io.Discard, r.Body)
			fmt.Fprintf(w, "%d bytes, %v", n, err)
		}
	})
	h.serve = serve
	return h
}

// serveBehind serves behind both the listener and the guard of a gate.
func serveBehind(t *testing.T, g *Gate, handler http.HandlerFunc) *server {
	return listen(t, g, g.Listen, handler)
}

// listen serves until the test ends.
func listen(t *testing.T, g *Gate, wrap func(net.Listener) net.Listener, handler http.HandlerFunc) *server {
	t.Helper()
	h := &server{t: t, pending: g.pending}
	srv := &http.Server{ReadHeaderTimeout: testTimeout, Handler: handler}
	g.Guard(srv, anyBody)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		h.t.Fatal(err)
	}
	h.addr = l.Addr().String()
	var running sync.WaitGroup
	running.Go(func() { _ = srv.Serve(wrap(l)) })
	h.t.Cleanup(func() { _ = srv.Close(); running.Wait() })
	return h
}

// from dials from the n-th loopback address, and writes.
func (h *server) from(n int, text string) net.Conn {
	h.t.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, byte(n>>8), byte(n))}}
	c, err := d.Dial("tcp", h.addr)
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { _ = c.Close() })
	if _, err := io.WriteString(c, text); err != nil {
		h.t.Fatal(err)
	}
	return c
}

// queued returns the pending connections and the bytes of their bodies.
func (h *server) queued() (n, held int) {
	h.pending.mu.Lock()
	defer h.pending.mu.Unlock()
	return h.pending.queue.Len(), h.pending.bytes
}

// known counts all connections.
func (h *server) known() int {
	h.pending.mu.Lock()
	defer h.pending.mu.Unlock()
	return len(h.pending.all)
}

// gone waits for the server to close the connection without a response.
func (h *server) gone(c net.Conn) {
	h.t.Helper()
	if err := c.SetReadDeadline(time.Now().Add(testTimeout)); err != nil {
		h.t.Fatal(err)
	}
	var timeout net.Error
	if b, err := io.ReadAll(c); len(b) > 0 || errors.As(err, &timeout) && timeout.Timeout() {
		h.t.Errorf("%q, %v", b, err)
	}
}

func (h *server) answer(c net.Conn, want string) {
	h.t.Helper()
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		h.t.Fatal(err)
	}
	b, err := io.ReadAll(res.Body)
	if string(b) != want || err != nil {
		h.t.Errorf("%q, %v, want %q", b, err, want)
	}
}

const (
	half  = "GET / HTTP/1.1\r\nHost: here\r\n"
	whole = half + "\r\n"
)

func post(n int) string {
	return fmt.Sprintf("POST / HTTP/1.1\r\nHost: here\r\nContent-Length: %d\r\n\r\n", n)
}

// At the limit the longest-waiting connections are evicted, not those being served or with a
// complete request.
func TestOldestPendingIsEvicted(t *testing.T) {
	h := newServer(t, 3, 100, 1<<20)
	entered, leave := make(chan struct{}), make(chan struct{})
	h.serve <- func(w http.ResponseWriter, _ *http.Request) {
		close(entered)
		<-leave
		fmt.Fprint(w, "served")
	}
	served := h.from(1, whole)
	<-entered
	var slow []net.Conn
	for i := range 3 {
		slow = append(slow, h.from(2+i, half))
		waittest.Until(h.t, "it is pending", func() bool { n, _ := h.queued(); return n == i+1 })
	}
	idle := h.from(9, whole)
	h.answer(idle, "0 bytes, <nil>")
	h.gone(slow[0])
	h.answer(h.from(10, whole), "0 bytes, <nil>")
	h.gone(slow[1])
	close(leave)
	h.answer(served, "served")
	h.gone(slow[2])
}

// Fewer connections may be pending when WebSockets and requests use the descriptors.
func TestPendingLeavesDescriptors(t *testing.T) {
	l := newPendingHTTP(1000, 1000, 1<<20, prometheus.NewCounter(prometheus.CounterOpts{}))
	left := 500
	l.freeSlots = func() int { return left }
	ends := make([]net.Conn, 0, 800)
	t.Cleanup(func() {
		for _, c := range ends {
			_ = c.Close()
		}
	})
	visit := func() *httpConn {
		a, b := net.Pipe()
		ends = append(ends, a, b)
		return l.add(a, nil)
	}
	for range 100 {
		if v := visit(); !l.serve(v) {
			t.Fatal("gone at once")
		}
	}
	for range 600 {
		visit()
	}
	if n := l.queue.Len(); n != 400 {
		t.Errorf("%d pending, want 500 less the 100 being served", n)
	}
	left = 0
	visit()
	if n := l.queue.Len(); n != minWaiting {
		t.Errorf("%d pending with no free slot", n)
	}
}

// While all pending connections are within their grace, no new one is accepted, so a burst is
// served in order.
func TestEvictionGrace(t *testing.T) {
	l := newPendingHTTP(2, 100, 1<<20, prometheus.NewCounter(prometheus.CounterOpts{}))
	now := time.Unix(1_700_000_000, 0)
	l.now = func() time.Time { return now }
	var first *httpConn
	for i := range 2 {
		a, b := net.Pipe()
		t.Cleanup(func() { _, _ = a.Close(), b.Close() })
		if l.full() {
			t.Fatalf("full with %d", i)
		}
		v := l.add(a, nil)
		if i == 0 {
			first = v
		}
		now = now.Add(evictionGrace / 4)
	}
	if !l.full() {
		t.Error("the first may be evicted within its grace")
	}
	now = now.Add(evictionGrace / 2)
	if l.full() {
		t.Error("full after the grace")
	}
	now = now.Add(-evictionGrace / 2)
	if l.serve(first); l.full() {
		t.Error("full although the first is being served")
	}
}

// An address at its limit evicts only its own connections.
func TestPendingPerAddress(t *testing.T) {
	h := newServer(t, 100, 2, 1<<20)
	other := h.from(2, half)
	waittest.Until(h.t, "it is pending", func() bool { n, _ := h.queued(); return n == 1 })
	var own []net.Conn
	for i := range 4 {
		own = append(own, h.from(1, half))
		waittest.Until(h.t, "it is pending", func() bool { n, _ := h.queued(); return n == min(i+2, 3) && h.known() == n })
		if i >= 2 {
			h.gone(own[i-2])
		}
	}
	if _, err := io.WriteString(other, "\r\n"); err != nil {
		t.Fatal(err)
	}
	h.answer(other, "0 bytes, <nil>")
}

// No handler waits for a body. When bodies exceed their total limit, the oldest incomplete one
// is evicted.
func TestBodiesAreReadWhilePending(t *testing.T) {
	h := newServer(t, 100, 100, 300<<10)
	h.serve <- func(http.ResponseWriter, *http.Request) { t.Error("a handler waits for a body") }
	first := h.from(1, post(200<<10)+strings.Repeat("x", 100<<10))
	waittest.Until(h.t, "it is held", func() bool { _, held := h.queued(); return held >= 100<<10 })
	second := h.from(2, post(200<<10)+strings.Repeat("x", 199<<10))
	h.gone(first)
	waittest.Until(h.t, "it is held", func() bool { _, held := h.queued(); return held >= 199<<10 && held <= 300<<10 })
	<-h.serve
	if _, err := io.WriteString(second, strings.Repeat("x", 1<<10)); err != nil {
		t.Fatal(err)
	}
	h.answer(second, "204800 bytes, <nil>")
	waittest.Until(h.t, "nothing is held", func() bool { _, held := h.queued(); return held == 0 })
}

// The buffer grows with the bytes that have come, not with the number of reads.
func TestDrippingBodyTakesOneChunk(t *testing.T) {
	p := newPendingHTTP(1, 1, limits.Bodies, prometheus.NewCounter(prometheus.CounterOpts{}))
	r := &http.Request{Body: io.NopCloser(iotest.OneByteReader(strings.NewReader("{}")))}
	if got := p.readBody(&httpConn{}, r, limits.Body).Whole(); string(got) != "{}" || cap(got) != bodyChunk {
		t.Errorf("read %q into %d bytes", got, cap(got))
	}
}

// The server does not wait for the rest of an oversized body: it answers and closes the
// connection.
func TestOversizedBodyEndsTheConnection(t *testing.T) {
	t.Parallel()
	h := newServer(t, 100, 100, 64<<20)
	body := strings.Repeat("x", limits.Body+1)
	for name, text := range map[string]string{
		"length": post(2*limits.Body) + body,
		"chunks": fmt.Sprintf("POST / HTTP/1.1\r\nHost: here\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n", len(body), body),
	} {
		t.Run(name, func(t *testing.T) {
			h.serve <- func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "too long") }
			conn := h.from(1, text)
			began := time.Now()
			h.answer(conn, "too long")
			waittest.Until(h.t, "the connection has gone", func() bool { return h.known() == 0 })
			if took := time.Since(began); took > testTimeout/2 {
				t.Errorf("it took %v", took)
			}
		})
	}
}

// A handler reads exactly the body that was sent, and sees how it ended.
func TestBodiesArriveAsTheyAre(t *testing.T) {
	h := newServer(t, 100, 100, 64<<20)
	for _, n := range []int{0, 1, 4095, 4096, 512 << 10} {
		body := bytes.Repeat([]byte("0123456789abcdef"), n/16+1)[:n]
		h.serve <- func(w http.ResponseWriter, r *http.Request) {
			got, err := io.ReadAll(r.Body)
			fmt.Fprintf(w, "%v %v", bytes.Equal(got, body), err)
		}
		h.answer(h.from(1, post(n)+string(body)), "true <nil>")
		if n == 0 {
			continue // there is no body
		}
		h.serve <- func(w http.ResponseWriter, r *http.Request) {
			got := r.Body.(interface{ Whole() []byte }).Whole()
			rest, err := io.ReadAll(r.Body)
			fmt.Fprintf(w, "%v %v", bytes.Equal(got, body) && len(rest) == 0, err)
		}
		h.answer(h.from(1, post(n)+string(body)), "true <nil>")
	}
	h.serve <- func(_ http.ResponseWriter, r *http.Request) {
		if _, err := io.ReadAll(r.Body); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("a body that was cut: %v", err)
		}
	}
	c := h.from(1, post(100)+"x")
	if err := c.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	waittest.Until(h.t, "the handler has run", func() bool { return len(h.serve) == 0 })
}

// A proxy has many clients, so the limit per address does not apply to it.
func TestProxyIsNotOneAddress(t *testing.T) {
	g, _ := newGate(1, limits.AcceptRate)
	g.cfg.Proxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	g.pending.maxPerAddress = 1
	h := serveBehind(t, g, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "yes") })
	first := h.from(1, "PROXY TCP4 192.0.2.1 127.0.0.1 1 2\r\n"+whole)
	h.answer(first, "yes")
	waittest.Until(h.t, "it is idle", func() bool { n, _ := h.queued(); return n == 1 })
	h.answer(h.from(1, "PROXY TCP4 192.0.2.2 127.0.0.1 1 2\r\n"+whole), "yes")
	if _, err := io.WriteString(first, whole); err != nil {
		t.Fatal(err)
	}
	h.answer(first, "yes")
}

// A body that is declared too long is refused before it arrives. A client that sends it all
// before it reads gets the answer too, and no reset.
func TestDeclaredOversizedBodyIsAnsweredAtOnce(t *testing.T) {
	h := newServer(t, 100, 100, 64<<20)
	for _, text := range []string{post(1 << 30), post(16<<20) + strings.Repeat("x", 16<<20)} {
		h.serve <- func(w http.ResponseWriter, r *http.Request) {
			var long *http.MaxBytesError
			if _, err := io.ReadAll(r.Body); errors.As(err, &long) {
				w.Header().Set("Content-Length", "8")
				fmt.Fprint(w, "too long")
			}
		}
		conn := h.from(1, text)
		_ = conn.SetReadDeadline(time.Now().Add(testTimeout))
		h.answer(conn, "too long")
	}
}
