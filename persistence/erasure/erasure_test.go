package erasure

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/persistence/raftlog"
)

// fake is a log and replicas that note each call with its time.
type fake struct {
	start time.Time

	mu        sync.Mutex
	calls     []string
	changes   uint64
	rotateErr error
}

func (f *fake) note(call string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls = append(f.calls, fmt.Sprint(time.Since(f.start).Minutes(), " ", call))
	if call == "rotate" {
		return f.rotateErr
	}
	return nil
}

func (f *fake) Rotate(context.Context) (uint32, error)     { return 7, f.note("rotate") }
func (f *fake) Erase(before uint32) error                  { return f.note(fmt.Sprint("erase ", before)) }
func (f *fake) Flush(context.Context, time.Duration) error { return f.note("flush") }

func (f *fake) Changes() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.changes
}

// A start leads to a pass, an idle node does nothing, a change is erased within the hour, and
// a failure is retried.
func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{start: time.Now()}
		go New(f.config(t)).Run(t.Context())
		step := func(changes uint64, rotateErr error, minutes int, want ...string) {
			t.Helper()
			f.mu.Lock()
			f.calls, f.changes, f.rotateErr = nil, changes, rotateErr
			f.mu.Unlock()
			time.Sleep(time.Duration(minutes) * time.Minute)
			f.mu.Lock()
			defer f.mu.Unlock()
			if !slices.Equal(f.calls, want) {
				t.Errorf("calls %q, want %q", f.calls, want)
			}
		}
		step(0, nil, 126, "5 rotate", "10 flush", "10 erase 7", "10 purge")
		step(1, nil, 60, "155 rotate", "160 flush", "160 erase 7", "160 purge")
		step(2, errors.New("disk full"), 35, "215 rotate", "220 flush", "220 purge")
		step(2, nil, 120, "225 rotate", "230 flush", "230 erase 7", "230 purge")
	})
}

func (f *fake) config(t *testing.T) Config {
	return Config{
		Within: time.Hour, File: filepath.Join(t.TempDir(), "ERASED"), Log: f, Replicas: f,
		Purge: func(context.Context) error { return f.note("purge") }, Done: func(error) {}, Logger: slog.New(slog.DiscardHandler),
	}
}

// A store that needs three hours gets them, and the age shows that it is late.
func TestALongPassEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := (&fake{}).config(t)
		c.Purge = func(ctx context.Context) error {
			sleep(ctx, 3*time.Hour)
			return ctx.Err()
		}
		e := New(c)
		go e.Run(t.Context())
		for _, want := range []time.Duration{2 * time.Hour, 0} {
			if time.Sleep(2 * time.Hour); e.Age() != want {
				t.Errorf("the age is %v, want %v", e.Age(), want)
			}
		}
	})
}

// A node that restarts every minute keeps the age, and erases within the hour.
func TestRestartsDoNotDelayErasure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{start: time.Now()}
		c := f.config(t)
		for minute := time.Duration(0); len(f.calls) < 4; minute += time.Minute {
			e := New(c)
			if e.Age() != minute || minute >= c.Within {
				t.Fatalf("after %v the age is %v, and the calls are %q", minute, e.Age(), f.calls)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			e.Run(ctx)
			cancel()
		}
		if age := New(c).Age(); age > time.Minute {
			t.Errorf("after a pass the age is %v", age)
		}
	})
}

// heldLog keeps its files for a follower during the first 20 minutes.
type heldLog struct{ *fake }

func (l heldLog) Erase(before uint32) error {
	if time.Since(l.start) < 20*time.Minute {
		return raftlog.ErrHeld
	}
	return l.fake.Erase(before)
}

func TestPassWaitsForAFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{start: time.Now()}
		c := f.config(t)
		c.Log = heldLog{f}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		New(c).Run(ctx)
		if want := []string{"5 rotate", "10 flush", "10 purge", "20 erase 7"}; !slices.Equal(f.calls, want) {
			t.Errorf("calls %q, want %q", f.calls, want)
		}
	})
}

// A node that is low on disk space cannot wait half an hour for the next pass to free the space of deleted rows.
func TestHurry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{start: time.Now()}
		e := New(f.config(t))
		go e.Run(t.Context())
		time.Sleep(time.Minute)
		e.Hurry()
		time.Sleep(shortPause + time.Second)

		f.mu.Lock()
		defer f.mu.Unlock()
		if len(f.calls) != 4 || f.calls[0] != "1 rotate" {
			t.Errorf("calls %q, want a whole pass", f.calls)
		}
	})
}
