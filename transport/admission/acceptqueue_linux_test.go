package admission

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

const (
	head  = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	grace = time.Hour
)

// queueFixture is an accept queue whose clock can be advanced.
type queueFixture struct {
	net.Listener
	t        *testing.T
	forward  atomic.Int64
	evicted  atomic.Int64
	peeked   chan struct{}
	accepted chan net.Conn
}

func newQueueFixture(t *testing.T, limit int) *queueFixture {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	h := &queueFixture{t: t, peeked: make(chan struct{}, 1000), accepted: make(chan net.Conn, 1000)}
	h.Listener, err = newAcceptQueue(tcp, queueConfig{
		limit: func() int { return limit }, timeout: 2 * grace, grace: grace, allow: func(lane) bool { return true },
		client: func(a netip.Addr, received []byte) (netip.Addr, []byte) { h.peeked <- struct{}{}; return a, received },
		lost:   func(netip.Prefix, bool) {},
		clock:  func() time.Time { return time.Now().Add(time.Duration(h.forward.Load())) }, evicted: func() { h.evicted.Add(1) },
	})
	if err != nil {
		t.Fatal(err)
	}
	var accepting sync.WaitGroup
	accepting.Go(func() {
		c, err := h.Accept()
		for ; err == nil; c, err = h.Accept() {
			h.accepted <- c
		}
		if !errors.Is(err, net.ErrClosed) {
			t.Error(err)
		}
	})
	t.Cleanup(func() { _ = h.Close(); accepting.Wait() })
	return h
}

func await[T any](t *testing.T, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(testTimeout):
		t.Fatal("nothing happened")
	}
	return v
}

// dial connects and sends each piece after the queue has peeked at the one before.
func (h *queueFixture) dial(pieces ...string) *net.TCPConn {
	h.t.Helper()
	c, err := net.DialTCP("tcp", nil, h.Addr().(*net.TCPAddr))
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { _ = c.Close() })
	for _, piece := range pieces {
		if _, err := io.WriteString(c, piece); err != nil {
			h.t.Fatal(err)
		}
		await(h.t, h.peeked)
	}
	return c
}

// expectAccepted checks which connection is accepted next, and that its data is unread.
func (h *queueFixture) expectAccepted(who net.Conn, received string) {
	h.t.Helper()
	c, got := await(h.t, h.accepted), make([]byte, len(received))
	defer c.Close()
	if c.RemoteAddr().String() != who.LocalAddr().String() {
		h.t.Fatal("another connection was accepted")
	}
	_ = c.SetReadDeadline(time.Now().Add(testTimeout))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != received {
		h.t.Fatalf("%q, %v", got, err)
	}
}

func (h *queueFixture) isClosed(c net.Conn) {
	h.t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(testTimeout))
	if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		h.t.Fatalf("it is open: %v", err)
	}
}

func TestIncompleteHeadsDelayNoOne(t *testing.T) {
	h := newQueueFixture(t, 1000)
	for range 2 * batchSize {
		h.dial()
		h.dial(head[:20])
	}
	h.expectAccepted(h.dial(head), head)
}

func TestSlowAndLongHeadsAreAccepted(t *testing.T) {
	h, long := newQueueFixture(t, 10), "GET /"+strings.Repeat("a", limits.AcceptHead)
	h.expectAccepted(h.dial(strings.Split(head, "")...), head)
	h.expectAccepted(h.dial(long), long)
}

func TestIncompleteHeadsAreEvicted(t *testing.T) {
	h := newQueueFixture(t, 2)
	first, second := h.dial("G"), h.dial("G")
	h.forward.Add(int64(grace))
	h.expectAccepted(h.dial(head), head)
	if h.isClosed(first); h.evicted.Load() != 1 {
		t.Errorf("%d evictions for one new connection", h.evicted.Load())
	}
	h.forward.Add(int64(grace))
	h.isClosed(second)
}

func TestClosedConnectionsLeaveTheQueue(t *testing.T) {
	h := newQueueFixture(t, 1)
	reset := h.dial("G")
	if err := errors.Join(reset.SetLinger(0), reset.Close(), h.dial("G").CloseWrite()); err != nil {
		t.Fatal(err)
	}
	h.expectAccepted(h.dial(head), head)
}

func TestUrgentDataClosesTheConnection(t *testing.T) {
	h := newQueueFixture(t, 10)
	c := h.dial("G")
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if closed := raw.Control(func(fd uintptr) { err = unix.Send(int(fd), []byte("E"), unix.MSG_OOB) }); closed != nil || err != nil {
		t.Fatal(closed, err)
	}
	h.isClosed(c)
}

func TestCloseClosesQueuedConnections(t *testing.T) {
	h := newQueueFixture(t, 10)
	c := h.dial("G")
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	h.isClosed(c)
}

// For a socket that was reset, the runtime returns a connection with a nil remote address,
// which would make callers panic.
func TestResetAtTheLastMoment(t *testing.T) {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	h := &queueFixture{t: t, Listener: tcp}
	gone, stays := h.dial(), h.dial()
	p, err := newAcceptQueue(tcp, queueConfig{
		limit: func() int { return 2 }, timeout: grace, clock: time.Now, lost: func(netip.Prefix, bool) {},
		client: func(a netip.Addr, received []byte) (netip.Addr, []byte) { return a, received },
		allow: func(lane) bool {
			_, _ = gone.SetLinger(0), gone.Close()
			_, _ = io.WriteString(stays, head)
			return true
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	_, _ = io.WriteString(gone, head)
	c, err := p.Accept()
	if err != nil || c.RemoteAddr() == nil {
		t.Fatalf("without an address: %v", err)
	}
	_ = c.Close()
}
