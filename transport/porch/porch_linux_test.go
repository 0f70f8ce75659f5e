package porch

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

	"github.com/rookery-im/rookery/internal/limits"
)

const (
	head     = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	patience = 20 * time.Second // of a test
	grace    = time.Hour
)

// house has a porch, whose clock can be put forward.
type house struct {
	net.Listener
	t         *testing.T
	forward   atomic.Int64
	dismissed atomic.Int64
	looked    chan struct{}
	came      chan net.Conn
}

func newHouse(t *testing.T, room int) *house {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	h := &house{t: t, looked: make(chan struct{}, 1000), came: make(chan net.Conn, 1000)}
	h.Listener, err = Before(tcp, Config{
		Room: func() int { return room }, Patience: 2 * grace, Grace: grace, Admit: func(Turn) bool { return true },
		Client: func(a netip.Addr, said []byte) (netip.Addr, []byte) { h.looked <- struct{}{}; return a, said },
		Clock:  func() time.Time { return time.Now().Add(time.Duration(h.forward.Load())) }, Dismissed: func() { h.dismissed.Add(1) },
	})
	if err != nil {
		t.Fatal(err)
	}
	var accepting sync.WaitGroup
	accepting.Go(func() {
		c, err := h.Accept()
		for ; err == nil; c, err = h.Accept() {
			h.came <- c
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
	case <-time.After(patience):
		t.Fatal("nothing happened")
	}
	return v
}

// call says pieces, each when the one before was looked at.
func (h *house) call(pieces ...string) *net.TCPConn {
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
		await(h.t, h.looked)
	}
	return c
}

// comesIn next, with all that it has said.
func (h *house) comesIn(who net.Conn, said string) {
	h.t.Helper()
	c, got := await(h.t, h.came), make([]byte, len(said))
	defer c.Close()
	if c.RemoteAddr().String() != who.LocalAddr().String() {
		h.t.Fatal("another came in")
	}
	_ = c.SetReadDeadline(time.Now().Add(patience))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != said {
		h.t.Fatalf("%q, %v", got, err)
	}
}

func (h *house) isClosed(c net.Conn) {
	h.t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(patience))
	if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		h.t.Fatalf("it is open: %v", err)
	}
}

func TestTheMuteAreInNobodysWay(t *testing.T) {
	h := newHouse(t, 1000)
	for range 2 * atOnce {
		h.call()
		h.call(head[:20])
	}
	h.comesIn(h.call(head), head)
}

func TestSlowAndLongHeadsComeIn(t *testing.T) {
	h, long := newHouse(t, 10), "GET /"+strings.Repeat("a", limits.PorchBytes)
	h.comesIn(h.call(strings.Split(head, "")...), head)
	h.comesIn(h.call(long), long)
}

func TestTheMuteHaveToGo(t *testing.T) {
	h := newHouse(t, 2)
	first, second := h.call("G"), h.call("G")
	h.forward.Add(int64(grace))
	h.comesIn(h.call(head), head)
	if h.isClosed(first); h.dismissed.Load() != 1 {
		t.Errorf("%d made room for one", h.dismissed.Load())
	}
	h.forward.Add(int64(grace))
	h.isClosed(second)
}

func TestWhoEndsLeavesAPlace(t *testing.T) {
	h := newHouse(t, 1)
	reset := h.call("G")
	if err := errors.Join(reset.SetLinger(0), reset.Close(), h.call("G").CloseWrite()); err != nil {
		t.Fatal(err)
	}
	h.comesIn(h.call(head), head)
}

func TestUrgentDataIsNotPutUpWith(t *testing.T) {
	h := newHouse(t, 10)
	c := h.call("G")
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if closed := raw.Control(func(fd uintptr) { err = unix.Send(int(fd), []byte("E"), unix.MSG_OOB) }); closed != nil || err != nil {
		t.Fatal(closed, err)
	}
	h.isClosed(c)
}

func TestCloseEndsAllWhoWait(t *testing.T) {
	h := newHouse(t, 10)
	c := h.call("G")
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	h.isClosed(c)
}

// The runtime makes a connection without a remote address of such a socket, and whoever asks for that panics.
func TestResetAtTheLastMoment(t *testing.T) {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	h := &house{t: t, Listener: tcp}
	gone, stays := h.call(), h.call()
	p, err := Before(tcp, Config{
		Room: func() int { return 2 }, Patience: grace, Clock: time.Now,
		Client: func(a netip.Addr, said []byte) (netip.Addr, []byte) { return a, said },
		Admit: func(Turn) bool {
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
