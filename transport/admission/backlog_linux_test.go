package admission

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// clientHello is a complete TLS record.
const clientHello = "\x16\x03\x01\x00\x01\x01"

// stalledQueue is an accept queue that runs only while the test calls Accept.
type stalledQueue struct {
	*queueFixture
	clock            clock
	turns, abandoned int
}

func newStalledQueue(t *testing.T, halfClose time.Duration) *stalledQueue {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &stalledQueue{queueFixture: &queueFixture{t: t}}
	s.Listener, err = newAcceptQueue(tcp, queueConfig{
		limit: func() int { return limits.AcceptQueue }, timeout: time.Hour, halfClose: halfClose, clock: s.clock.now,
		client:    func(a netip.Addr, received []byte) (netip.Addr, []byte) { return a, received },
		allow:     func(lane) bool { s.turns++; return true },
		abandoned: func() { s.abandoned++ },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func (s *stalledQueue) send(request string) *net.TCPConn {
	c := s.dial()
	if _, err := io.WriteString(c, request); err != nil {
		s.t.Fatal(err)
	}
	return c
}

// sinceSent reads the kernel's clock, by which the queue judges a FIN.
func (s *stalledQueue) sinceSent(c *net.TCPConn) time.Duration {
	raw, err := c.SyscallConn()
	if err != nil {
		s.t.Fatal(err)
	}
	var info *unix.TCPInfo
	if closed := raw.Control(func(fd uintptr) { info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) }); closed != nil || err != nil {
		s.t.Fatal(closed, err)
	}
	return time.Duration(info.Last_data_sent) * time.Millisecond
}

func (s *stalledQueue) expectNext(want net.Conn) {
	s.t.Helper()
	c, err := s.Accept()
	if err != nil {
		s.t.Fatal(err)
	}
	defer c.Close()
	if c.RemoteAddr().String() != want.LocalAddr().String() {
		s.t.Fatal("another connection was accepted")
	}
}

// Clients that gave up during a stall take no turn. If they did, those behind them would give up too.
func TestClientsThatLeftTakeNoTurn(t *testing.T) {
	const patience, each = 40 * time.Millisecond, 3 * batchSize
	s := newStalledQueue(t, patience/4)
	var left []*net.TCPConn
	for range each {
		left = append(left, s.send(head), s.send(clientHello))
	}
	waittest.Until(t, "the clients have waited", func() bool { return s.sinceSent(left[len(left)-1]) >= patience })
	for _, c := range left {
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}

	s.expectNext(s.send(clientHello))
	if s.turns != 1 || s.abandoned != len(left) {
		t.Errorf("%d turns for one client; %d of %d counted as abandoned", s.turns, s.abandoned, len(left))
	}
}

// A tool such as netcat closes its side after the request, and then reads the response. TLS cannot.
func TestHalfClosedRequestIsServed(t *testing.T) {
	s := newStalledQueue(t, time.Hour)
	secure, plain := s.send(clientHello), s.send(head)
	if err := errors.Join(secure.CloseWrite(), plain.CloseWrite()); err != nil {
		t.Fatal(err)
	}
	s.expectNext(plain)
}

// Clients can vanish without a FIN. After a stall, the next turn goes to a new client all the same.
func TestExpiredConnectionsTakeNoTurn(t *testing.T) {
	const backlog = 3 * batchSize
	s := newStalledQueue(t, time.Hour)
	for range backlog {
		s.send(clientHello)
	}
	q, expired := s.Listener.(*acceptQueue), 0
	q.cfg.evicted, q.cfg.lost = func() { expired++ }, func(netip.Prefix, bool) {}
	var newcomer net.Conn
	q.cfg.allow = func(by lane) bool {
		if newcomer != nil {
			return true
		}
		if by == priorityLane && q.queue.ready.Len() == backlog {
			s.clock.advance(limits.AcceptWait)
			newcomer = s.send(clientHello)
		}
		return false
	}

	c, err := s.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if isNew := c.RemoteAddr().String() == newcomer.LocalAddr().String(); !isNew || expired != backlog {
		t.Errorf("the new client is served: %v; %d of %d connections expired", isNew, expired, backlog)
	}
}

// While hellos wait for the cluster, every connection that the queue loses counts as a client.
func TestLossesUnderCongestionAreReported(t *testing.T) {
	g, c := newGate(1, limits.AcceptRate)
	g.SetCongested(0, true)
	h := serveBehind(t, g, sayYes)
	h.answer(h.from(1, whole), "yes") // uses the subnet's priority
	for range 2 * shutOutMin {
		h.from(1, whole)
	}
	h.answer(h.from(256+1, whole), "yes") // so the queue has seen those before it

	c.advance(limits.AcceptWait)
	waittest.Until(h.t, "the clients are reported", g.ShutOut)
}
