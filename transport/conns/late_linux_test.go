package conns

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/ws"
)

// stepped is a loop whose rounds and time the test makes, with clients on socket pairs.
type stepped struct {
	t      *testing.T
	conns  *Conns
	clock  clock
	closed map[ID]error
	work   time.Duration // that each message takes the handler
}

func (s *stepped) Opened(ID, Info)                   {}
func (s *stepped) Drained(ID)                        {}
func (s *stepped) Closed(id ID, _ uint16, err error) { s.closed[id] = err }

func (s *stepped) Message(id ID, _ Opcode, data []byte) {
	s.clock.advance(s.work)
	switch string(data) {
	case "ping":
		s.conns.Send(id, []byte("pong"))
		s.conns.PostponePing(id)
	case "close":
		s.conns.Close(id, ws.CloseTryLater, "later")
	}
}

func newStepped(t *testing.T, cfg Config) *stepped {
	t.Helper()
	s := &stepped{t: t, closed: map[ID]error{}}
	cfg.Clock, cfg.Poll.Clock, cfg.Sweep = s.clock.now, s.clock.now, tickLength
	var err error
	if s.conns, err = New(cfg, s); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.must(s.conns.Stop()) })
	return s
}

func (s *stepped) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

type steppedClient struct {
	id ID
	fd int
}

func (s *stepped) connect(count int) (clients []steppedClient) {
	for range count {
		fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0)
		s.must(err)
		s.t.Cleanup(func() { _ = syscall.Close(fds[1]) })
		id, err := s.conns.loop.Attach(fds[0])
		s.must(errors.Join(err, s.conns.Gate.AcquireSlot()))
		s.conns.open(id, newConn{})
		clients = append(clients, steppedClient{id, fds[1]})
	}
	return clients
}

func (s *stepped) send(clients []steppedClient, b []byte) {
	for _, c := range clients {
		_, _ = syscall.Read(c.fd, make([]byte, 256)) // so that its buffer never fills
		_, err := syscall.Write(c.fd, b)
		s.must(err)
	}
}

// roundAfter lets time pass, and then runs one round.
func (s *stepped) roundAfter(d time.Duration) {
	s.clock.advance(d)
	s.must(s.conns.Poll(0))
	s.conns.Flush()
}

func (s *stepped) expectClosed(want int, when string) {
	s.t.Helper()
	if len(s.closed) != want {
		s.t.Fatalf("%s: %d are closed, want %d: %v", when, len(s.closed), want, s.closed)
	}
}

// oneEvent makes a loop read one connection in a round, as a loop with a million reads a small part of them.
var oneEvent = poll.Config{Events: 1}

// A client cannot answer a ping that the node has not sent. One that never answers is still closed.
func TestLatePingLeavesTimeToAnswer(t *testing.T) {
	for name, stall := range map[string]func(*stepped){
		"before the ping is due": func(s *stepped) { s.roundAfter(time.Hour) },
		"before it is written": func(s *stepped) {
			s.clock.advance(4 * time.Second)
			s.must(s.conns.Poll(0))
			s.clock.advance(time.Hour)
			s.conns.Flush()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStepped(t, Config{Heartbeat: 4 * time.Second})
			clients := s.connect(2)
			stall(s)
			s.roundAfter(3*time.Second - tickLength)
			s.expectClosed(0, "within three quarters of a heartbeat")

			s.send(clients[:1], frame(ws.Pong, ""))
			s.roundAfter(tickLength)
			s.expectClosed(1, "after that")
			if err := s.closed[clients[1].id]; !errors.Is(err, ErrSilent) {
				t.Errorf("the silent client: %v", err)
			}
		})
	}
}

// The second goroutine of a large Flush may not run before the loop's next round.
func TestOffloadedPingLeavesTimeToAnswer(t *testing.T) {
	s := newStepped(t, Config{Heartbeat: 4 * time.Second, Poll: poll.Config{Helped: 1}})
	s.connect(1)
	s.roundAfter(4 * time.Second)
	s.roundAfter(time.Hour)
	s.expectClosed(0, "before the ping is known to be written")
	s.roundAfter(3 * time.Second)
	s.expectClosed(1, "after the time for the answer")
}

// A ping cannot be written to a client that has vanished with a full socket. That must not keep it open.
func TestClientThatReadsNothingIsSilent(t *testing.T) {
	s := newStepped(t, Config{Heartbeat: 4 * time.Second})
	id := s.connect(1)[0].id
	for s.conns.Pending(id) == 0 {
		s.conns.Send(id, make([]byte, 1000))
		s.roundAfter(0)
	}
	for range 11 {
		s.expectClosed(0, "before its time")
		s.roundAfter(time.Second)
	}
	if !errors.Is(s.closed[id], ErrSilent) {
		t.Errorf("after 11 s: %v", s.closed[id])
	}
}

// What a client has sent in time counts, although the loop has not come round to reading it.
func TestUnreadInputIsNoSilence(t *testing.T) {
	long := frame(ws.Text, text(40_000))
	for name, c := range map[string]struct{ before, unread []byte }{
		"a pong":                {nil, frame(ws.Pong, "")},
		"a long message":        {nil, long},
		"the rest of a message": {long[:10], long[10:]},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStepped(t, Config{Heartbeat: time.Second, Poll: oneEvent})
			clients := s.connect(10)
			for _, client := range clients {
				s.conns.Authenticated(client.id)
				s.send([]steppedClient{client}, c.before)
				s.roundAfter(0)
			}
			s.roundAfter(time.Second)

			s.send(clients[1:], c.unread)
			s.roundAfter(time.Hour)
			s.expectClosed(1, "after a stall")
			if s.closed[clients[0].id] == nil {
				t.Error("the silent client has stayed")
			}
		})
	}
}

// A hello that has waited for the loop gets time for the check of its token, but a client cannot gain that twice.
func TestUnreadHelloIsInTime(t *testing.T) {
	s := newStepped(t, Config{Poll: oneEvent})
	clients := s.connect(10)
	for _, c := range clients {
		s.conns.SetDeadline(c.id, s.clock.now().Add(10*time.Second), 4002)
	}
	s.send(clients[1:], frame(ws.Text, "hello"))
	s.roundAfter(20 * time.Second)
	s.expectClosed(1, "after a stall")

	for _, c := range clients[2:] {
		s.conns.Authenticated(c.id)
		s.conns.SetDeadline(c.id, time.Time{}, 0)
	}
	s.send(clients[1:2], frame(ws.Text, "hello"))
	s.roundAfter(helloCheck)
	s.expectClosed(2, "after the checks")
}

// A loop with a slow CPU fills up by its own measurements. It then refuses clients and keeps those inside, until some leave.
func TestSlowLoopRefusesClients(t *testing.T) {
	// 100 clients with this interval are as many as 2,000 with one of a second.
	const heartbeat = 50 * time.Millisecond
	s := newStepped(t, Config{})
	clients := s.connect(100)
	for _, c := range clients {
		s.conns.Authenticated(c.id)
		s.conns.SetHeartbeat(c.id, heartbeat)
	}
	refuses := func() bool {
		w := httptest.NewRecorder()
		s.conns.Upgrade(w, httptest.NewRequest(http.MethodGet, Path, nil))
		return w.Code == http.StatusServiceUnavailable
	}
	run := func(d, work time.Duration) {
		s.work = work
		for end := s.clock.now().Add(d); s.clock.now().Before(end); {
			next := s.clock.now().Add(heartbeat)
			s.send(clients, frame(ws.Text, "ping"))
			for s.roundAfter(0); s.conns.More(); {
				s.roundAfter(0)
			}
			s.clock.advance(max(next.Sub(s.clock.now()), 0))
		}
	}

	run(16*time.Second, 200*time.Microsecond)
	if got := s.conns.Gate.Verdict(); refuses() || got.Load < 0.39 || got.Load > 0.41 {
		t.Fatalf("with heartbeats that take 40%% of the time: %+v", got)
	}
	run(5*time.Second, 400*time.Microsecond)
	if refuses() {
		t.Fatal("a few slow seconds have filled the node")
	}
	run(5*time.Second, 400*time.Microsecond)
	if !refuses() {
		t.Fatalf("with heartbeats that take 80%% of the time: %+v", s.conns.Gate.Verdict())
	}
	s.expectClosed(0, "while it is full")

	for _, c := range clients[60:] {
		s.conns.Close(c.id, ws.CloseNormal, "")
	}
	clients = clients[:60]
	if run(time.Second, 400*time.Microsecond); refuses() {
		t.Fatalf("after 40 have left: %+v", s.conns.Gate.Verdict())
	}
}

// A node that is stopped, or whose machine is paused, usually stalls while it waits for events.
func TestStallInTheMiddleOfARound(t *testing.T) {
	start := func(t *testing.T) (*stepped, steppedClient) {
		s := newStepped(t, Config{})
		client := s.connect(1)[0]
		s.conns.SetDeadline(client.id, s.clock.now().Add(10*time.Second), 4002)
		return s, client
	}
	// The round has taken its time before the stall, and reads after it.
	readAfterStall := func(s *stepped, client steppedClient, message string) {
		s.send([]steppedClient{client}, frame(ws.Text, message))
		s.clock.advance(20 * time.Second)
		s.must(s.conns.loop.Wait(0))
	}

	t.Run("before a hello is read", func(t *testing.T) {
		s, client := start(t)
		readAfterStall(s, client, "hello")
		s.roundAfter(0)
		s.expectClosed(0, "while its token is checked")
	})
	t.Run("after a hello is read", func(t *testing.T) {
		s, client := start(t)
		s.send([]steppedClient{client}, frame(ws.Text, "hello"))
		s.roundAfter(0)
		s.roundAfter(20 * time.Second)
		s.expectClosed(0, "while its token is checked")
		s.roundAfter(helloCheck)
		s.expectClosed(1, "after the time for the check")
	})
	t.Run("before a message that closes", func(t *testing.T) {
		s, client := start(t)
		readAfterStall(s, client, "close")
		s.roundAfter(0)
		got := make([]byte, 256)
		n, _ := syscall.Read(client.fd, got)
		if want := ws.AppendClose(nil, ws.CloseTryLater, "later"); string(got[:max(n, 0)]) != string(want) {
			t.Errorf("the client has read %q, want %q", got[:max(n, 0)], want)
		}
	})
}

// A frame earns no more time from a node that is not late.
func TestEarlyFrameDoesNotExtendHello(t *testing.T) {
	s := newStepped(t, Config{})
	clients := s.connect(1)
	s.conns.SetDeadline(clients[0].id, s.clock.now().Add(10*time.Second), 4002)
	s.send(clients, frame(ws.Text, "no hello"))
	for range 40 {
		s.roundAfter(250 * time.Millisecond)
	}
	s.expectClosed(1, "at the deadline")
}
