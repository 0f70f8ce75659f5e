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
