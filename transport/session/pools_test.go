package session

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// The pools are bounded, and empty once they have been unused for a while.
func TestPoolsAreBoundedAndShrink(t *testing.T) {
	var p pools
	for range 2 * limits.Pooled {
		p.putBuffer(make([]byte, 5, 1024))
		p.putArray(make([]pending, arrayLen))
		p.sequences.put(&sequence{blocked: [16]byte{1}, isBlocked: true})
	}
	p.putBuffer(make([]byte, 0, limits.PooledBytes))
	if got := len(p.out.free); got != limits.PooledBytes/1024 || p.bytes != limits.PooledBytes {
		t.Errorf("%d buffers of %d bytes are kept", got, p.bytes)
	}
	if len(p.arrays.free) != limits.Pooled || len(p.sequences.free) != limits.Pooled {
		t.Errorf("%d and %d records are kept", len(p.arrays.free), len(p.sequences.free))
	}
	if b := p.getBuffer(); len(b) != 0 || cap(b) != 1024 || p.bytes != limits.PooledBytes-1024 {
		t.Errorf("a buffer of %d bytes with capacity %d; %d are left", len(b), cap(b), p.bytes)
	}
	if c := p.getSequence(); *c != (sequence{}) {
		t.Errorf("a sequence was not reset: %v", c)
	}
	// What every round needs stays.
	for range 40 {
		for range 100 {
			p.arrays.take()
		}
		for range 100 {
			p.putArray(make([]pending, arrayLen))
		}
		p.trim()
	}
	if n := len(p.arrays.free); n != 100 {
		t.Errorf("%d are kept of which 100 are needed", n)
	}
	if len(p.out.free) != 0 || p.bytes != 0 || len(p.sequences.free) != 0 {
		t.Errorf("%d unused buffers (%d bytes) and %d sequences are kept", len(p.out.free), p.bytes, len(p.sequences.free))
	}
}

// Sessions that share pooled arrays, and outgrow them, each keep their own sends.
func TestPendingSendsAreTheirSessions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var p pools
		var sessions [3]activity
		var want [3][]pending
		var number uint64
		for range 40 {
			n := rapid.IntRange(0, 2).Draw(t, "session")
			a := &sessions[n]
			for range rapid.IntRange(0, 2*arrayLen).Draw(t, "sends") {
				number++
				a.add(pending{number: number}, &p)
				want[n] = append(want[n], pending{number: number})
			}
			for range min(len(want[n]), rapid.IntRange(0, 3*arrayLen).Draw(t, "answers")) {
				i := rapid.IntRange(0, len(want[n])-1).Draw(t, "which")
				if got := a.take(i, &p); got != want[n][i] {
					t.Fatalf("took %d for %d", got.number, want[n][i].number)
				}
				want[n] = slices.Delete(want[n], i, i+1)
			}
			if !slices.Equal(a.pending, want[n]) {
				t.Fatalf("pending %v, want %v", a.pending, want[n])
			}
		}
	})
}
