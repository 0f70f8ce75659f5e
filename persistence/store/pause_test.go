package store

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// Write pauses for half of the time, until it is expedited or cancelled.
func TestPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &Frozen{expedite: make(chan struct{})}
		took := func(ctx context.Context) time.Duration {
			start := time.Now()
			f.pause(ctx, time.Minute)
			return time.Since(start)
		}
		if d := took(t.Context()); d != time.Minute {
			t.Errorf("paused for %v", d)
		}
		ended, end := context.WithCancel(t.Context())
		end()
		if d := took(ended); d != 0 {
			t.Errorf("paused for %v after the end", d)
		}
		f.Expedite()
		f.Expedite()
		if d := took(t.Context()); d != 0 {
			t.Errorf("paused for %v though expedited", d)
		}
	})
}

// A spread checkpoint takes the time that it was given, unless it is expedited.
func TestSpread(t *testing.T) {
	c := small(fastDir(t))
	c.ChunkBytes = 1 << 10
	s := open(t, c)
	write := func(over time.Duration, during func(*Frozen)) time.Duration {
		for i := range 100 {
			s.Put(fmt.Appendf(nil, "row %d", i), make([]byte, 100))
		}
		f, ok := s.Freeze()
		if !ok {
			t.Fatal("another one is under way")
		}
		f.Spread(over)
		during(f)
		start := time.Now()
		err := f.Write(t.Context())
		s.Thaw(f, err)
		if err != nil {
			t.Fatal(err)
		}
		return time.Since(start)
	}
	const over = 200 * time.Millisecond
	if took := write(over, func(*Frozen) {}); took < over/2 {
		t.Errorf("it was given %v and took %v", over, took)
	}
	write(24*time.Hour, (*Frozen).Expedite) // or this test does not end
}

func TestWritten(t *testing.T) {
	for _, c := range []struct{ data, zeros int }{{0, 0}, {0, 4096}, {1, 4095}, {1, 8192}, {4096, 4096}, {5000, 3192}, {4095, 1}, {8192, 0}} {
		b := make([]byte, c.data+c.zeros)
		for i := range c.data {
			b[i] = 1
		}
		if n := written(b); n != c.data {
			t.Errorf("%d bytes and %d zeros: written up to %d", c.data, c.zeros, n)
		}
	}
}

// A checkpoint that has time is written in small pieces, and synced no more often for that.
func TestPacedCheckpointUsesSmallChunks(t *testing.T) {
	count := func(t *testing.T, over time.Duration) (chunks, syncs int) {
		c := small(fastDir(t))
		c.ChunkBytes = 32 << 10
		s := open(t, c)
		s.interrupt = func() error { chunks++; return nil }
		s.sync = func(string) error { syncs++; return nil }
		for i := range 1000 {
			s.Put(fmt.Appendf(nil, "row %d", i), make([]byte, 100))
		}
		f, _ := s.Freeze()
		f.Spread(over)
		err := f.Write(t.Context())
		if s.Thaw(f, err); err != nil {
			t.Fatal(err)
		}
		return chunks, syncs
	}
	var chunks, syncs [2]int
	for i, over := range []time.Duration{0, time.Minute} {
		synctest.Test(t, func(t *testing.T) { chunks[i], syncs[i] = count(t, over) })
	}
	if chunks[1] < chunks[0]*pacedChunkDivisor/2 || syncs[1] > syncs[0] {
		t.Errorf("expedited and paced: %d chunks, %d syncs", chunks, syncs)
	}
}
