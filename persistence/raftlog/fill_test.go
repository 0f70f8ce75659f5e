package raftlog

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// tally is a file that counts.
type tally struct {
	File
	written, synced, most int64 // most is the largest amount that one sync had to write
}

func (f *tally) WriteAt(p []byte, _ int64) (int, error) {
	f.written += int64(len(p))
	return len(p), nil
}

func (f *tally) Sync() error {
	f.most, f.synced = max(f.most, f.written-f.synced), f.written
	return nil
}

func TestFillKeepsPace(t *testing.T) {
	const size, pieces = 8 << 20, 8 << 20 / zerosPerPause
	for name, c := range map[string]struct {
		set    func(*pace)
		pauses time.Duration
		most   int64
	}{
		"the log is idle":           {func(*pace) {}, pieces - 1, zerosPerPause},
		"it has grown by an eighth": {func(p *pace) { p.follow(size / 8) }, pieces/2 - 1, zerosUnsynced},
		"by a quarter":              {func(p *pace) { p.follow(size / 4) }, 0, zerosUnsynced},
		"a caller waits":            {(*pace).expedite, 0, zerosUnsynced},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, p, began := &tally{}, &pace{}, time.Now()
			c.set(p)
			if err := fill(f, size, p); err != nil || f.written != size {
				t.Fatalf("%s: %d bytes, %v", name, f.written, err)
			}
			if pauses := time.Since(began) / zeroPause; pauses != c.pauses || f.most != c.most {
				t.Errorf("%s: %d pauses and up to %d bytes a sync, want %d and %d", name, pauses, f.most, c.pauses, c.most)
			}
		})
	}
}

// Neither the append that needs the next segment nor Close waits for the fill's pauses.
func TestWaitingExpeditesTheFill(t *testing.T) {
	const size = 1 << 20
	grow := func(l *Log, bytes int) error {
		l.buf = closeFrame(append(openFrame(nil), make([]byte, bytes)...), 0)
		_, err := l.write()
		return err
	}
	for name, then := range map[string]func(*Log) error{
		"it is closed":   func(*Log) error { return nil },
		"it rolls":       func(l *Log) error { return grow(l, size*3/8) },
		"it grows apace": func(l *Log) error { err := grow(l, size/4); <-l.spare.done; return err },
	} {
		synctest.Test(t, func(t *testing.T) {
			l, err := Open(Config{Dir: t.TempDir(), SegmentBytes: size})
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			err = grow(l, size*5/8)
			synctest.Wait() // for its first pause
			if err := errors.Join(err, then(l), l.Close()); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took != zeroPause {
				t.Errorf("%s: took %v, want the one pause that had begun", name, took)
			}
		})
	}
}
