package hasher

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

const childFlag = "--child"

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == childFlag {
		if Serve(os.Stdin, os.Stdout) != nil {
			os.Exit(1)
		}
		return
	}
	goleak.VerifyTestMain(m)
}

func job(password string) Job {
	return Job{Password: []byte(password), Salt: []byte("saltsalt"), Memory: 8, Time: 1, Threads: 1, Length: 32}
}

// children are goroutines that stand in for child processes, and serve once they are released.
type children struct {
	may     chan struct{}
	started []net.Conn
}

func (c *children) pool(t *testing.T, size int) *Pool {
	c.may = make(chan struct{})
	p := New(size, func(ctx context.Context) (io.ReadWriteCloser, error) {
		near, far := net.Pipe()
		c.started = append(c.started, far)
		context.AfterFunc(ctx, func() { _ = far.Close() })
		go func() {
			select {
			case <-c.may:
				_ = Serve(far, far)
			case <-ctx.Done():
			}
		}()
		return near, nil
	}, slog.New(slog.DiscardHandler))
	t.Cleanup(p.Close)
	return p
}

func hashes(t *testing.T, p *Pool, password string) {
	t.Helper()
	if r, ok := p.Try(job(password)); !ok || !bytes.Equal(r.Hash, job(password).Hash()) {
		t.Fatalf("%q: %x, %v", password, r.Hash, ok)
	}
}

func declines(t *testing.T, p *Pool, after time.Duration) {
	t.Helper()
	begin := time.Now()
	if _, ok := p.Try(job("declined")); ok || time.Since(begin) != after {
		t.Fatalf("%v after %v", ok, time.Since(begin))
	}
}

func TestLateResultGoesToNoOtherCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c children
		p := c.pool(t, 1)
		declines(t, p, limits.HasherTimeout)
		declines(t, p, 0)
		close(c.may)
		synctest.Wait()
		hashes(t, p, "next")
	})
}

func TestCloseEndsAChildThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(children).pool(t, 2)
		declines(t, p, limits.HasherTimeout)
		p.Close()
		declines(t, p, 0)
	})
}

func TestDeadChildIsReplacedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c children
		p := c.pool(t, 4)
		close(c.may)
		hashes(t, p, "one")
		hashes(t, p, "no \xff text")
		_ = c.started[0].Close()
		declines(t, p, 0)
		declines(t, p, 0)
		<-time.After(limits.HasherRetry)
		if hashes(t, p, "again"); len(c.started) != 2 {
			t.Errorf("%d were started", len(c.started))
		}
	})
}

// The kernel closes its input when its parent is killed.
func TestProcessEndsWithItsInput(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a process")
	}
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	p, c := New(0, Self(childFlag), nil), &child{}
	defer p.Close()
	if r, err := p.ask(c, job("real")); err != nil || !bytes.Equal(r.Hash, job("real").Hash()) {
		t.Fatalf("%x, %v", r.Hash, err)
	}
	started := c.pipes.(process)
	if err := errors.Join(started.Writer.(io.Closer).Close(), started.cmd.Wait()); err != nil {
		t.Error(err)
	}
}
