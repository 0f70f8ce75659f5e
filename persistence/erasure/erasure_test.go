package erasure

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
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
		go Run(t.Context(), Config{
			Within: time.Hour, Log: f, Replicas: f, Purge: func(context.Context) error { return f.note("purge") },
			Done: func(error) {}, Logger: slog.New(slog.DiscardHandler),
		})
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
