package reread

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// A look that hangs is reported, starts no second one, and is forgotten when the mount answers.
func TestPollerReportsSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answers := make(chan error)
		defer close(answers)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		p := Poll(ctx, func() error { return <-answers })
		time.Sleep(time.Hour)
		if err := p.Err(); !errors.Is(err, ErrSilent) {
			t.Errorf("while the look hangs: %v", err)
		}
		for _, want := range []error{os.ErrPermission, nil} {
			answers <- want
			synctest.Wait()
			if err := p.Err(); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
	})
}

// A slow call succeeds while the mount answers. No call begins before an abandoned one has returned.
func TestMountGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		m := NewMount(Poll(ctx, func() error { return nil }))
		if err := m.Do(func() error { time.Sleep(10 * Patience); return nil }); err != nil {
			t.Errorf("a slow call: %v", err)
		}

		answer, calls := make(chan error), 0
		if err := m.Do(func() error { return <-answer }); !errors.Is(err, ErrSilent) {
			t.Errorf("a call that hangs: %v", err)
		}
		count := func() error { calls++; return nil }
		if err := m.Do(count); !errors.Is(err, ErrSilent) || calls != 0 {
			t.Errorf("beside an abandoned call: %v after %d calls", err, calls)
		}
		close(answer)
		synctest.Wait()
		if err := m.Do(count); err != nil || calls != 1 {
			t.Errorf("after the abandoned call: %v after %d calls", err, calls)
		}
	})
}

// A secret is replaced by one of the same length, within the resolution of the file's time.
func TestFilesKeepTheLastGoodContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	write := func(text string) {
		if err := errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, time.Unix(1, 0), time.Unix(1, 0))); err != nil {
			t.Fatal(err)
		}
	}
	write("a")
	f, err := Open(func() (string, error) {
		data, err := os.ReadFile(path)
		if string(data) == "!" {
			err = os.ErrInvalid
		}
		return string(data), err
	}, path)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		written, want  string
		changed, fails bool
	}{{"a", "a", false, false}, {"b", "b", true, false}, {"!", "b", false, true}, {"!", "b", false, true}, {"b", "b", false, false}} {
		write(step.written)
		if changed, err := f.Reload(); f.Get() != step.want || changed != step.changed || (err != nil) != step.fails {
			t.Errorf("%+v: got %q, %v, %v", step, f.Get(), changed, err)
		}
	}
}
