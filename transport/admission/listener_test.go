package admission

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// failingListener fails a number of times before it returns connections.
type failingListener struct {
	err    error
	times  int
	closed chan struct{}
	calls  int
}

func (b *failingListener) Accept() (net.Conn, error) {
	b.calls++
	if b.times > 0 {
		b.times--
		return nil, b.err
	}
	select {
	case <-b.closed:
		return nil, net.ErrClosed
	default:
	}
	c, _ := net.Pipe()
	return c, nil
}

func (b *failingListener) Close() error   { close(b.closed); return nil }
func (b *failingListener) Addr() net.Addr { return &net.TCPAddr{} }

func wrap(l net.Listener) (net.Listener, *Gate) {
	g, _ := newGate(1, 1)
	return g.Listen(l), g
}

func count(t *testing.T, c prometheus.Counter) float64 {
	t.Helper()
	var m dto.Metric
	if err := c.Write(&m); err != nil {
		t.Fatal(err)
	}
	return m.GetCounter().GetValue()
}

// A listener that runs out of descriptors neither ends nor spins, and recovers.
func TestListenerSurvives(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ECONNABORTED} {
		synctest.Test(t, func(t *testing.T) {
			b := &failingListener{err: fmt.Errorf("accept: %w", errno), times: 20, closed: make(chan struct{})}
			l, g := wrap(b)
			began := time.Now()
			if _, err := l.Accept(); err != nil {
				t.Fatal(err)
			}
			// 5, 10, ... 640 ms, then a second each.
			if took := time.Since(began); took != 1275*time.Millisecond+12*time.Second {
				t.Errorf("%v: paused for %v", errno, took)
			}
			if got := count(t, g.cfg.AcceptErrors); got != 20 {
				t.Errorf("%v failures are counted", got)
			}
		})
	}
}

func TestListenerClosedWhilePausing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &failingListener{err: syscall.EMFILE, times: 1 << 30, closed: make(chan struct{})}
		l, _ := wrap(b)
		ended := make(chan error)
		go func() { _, err := l.Accept(); ended <- err }()
		time.Sleep(10 * time.Second) // of the bubble's time
		if err := errors.Join(l.Close(), l.Close()); err != nil {
			t.Error(err)
		}
		if err := <-ended; !errors.Is(err, net.ErrClosed) {
			t.Errorf("%v", err)
		}
		if b.calls > 30 {
			t.Errorf("%d calls in 10 s", b.calls)
		}
	})
}

func TestListenAfterStopAccepting(t *testing.T) {
	c, _ := newGate(1, 1)
	if err := c.StopAccepting(); err != nil {
		t.Fatal(err)
	}
	inner := &failingListener{closed: make(chan struct{})}
	if _, err := c.Listen(inner).Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("%v", err)
	}
}
