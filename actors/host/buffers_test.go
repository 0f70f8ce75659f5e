package host

import (
	"bytes"
	"testing"

	"github.com/rookery-im/rookery/internal/limits"
)

// A batch's buffer is reused by the next batch. The pool is bounded, and releases buffers that go
// unused.
func TestBufferPool(t *testing.T) {
	var r bufferPool
	small := r.release(r.grow(nil, smallBuffer))
	if cap(small) == 0 || len(r.free) != 0 {
		t.Errorf("%d bytes stay with the batch, %d are kept", cap(small), r.bytes)
	}
	data := bytes.Repeat([]byte("x"), smallBuffer)
	big := r.grow(data, 1)
	if !bytes.Equal(big, data) || cap(big) < 2*smallBuffer {
		t.Errorf("%d bytes became %d with capacity %d", len(data), len(big), cap(big))
	}
	size := cap(big)
	if left := r.release(big); left != nil || r.bytes != size {
		t.Errorf("%d bytes kept, %d left with the batch", r.bytes, cap(left))
	}
	again := r.grow(data, 1)
	if &again[0] != &big[0] || r.bytes != 0 || len(r.free) != 0 {
		t.Error("the buffer was not reused")
	}
	if more := r.grow(again, size); cap(more) < 2*size || !bytes.Equal(more, data) || r.bytes != size {
		t.Errorf("%d bytes with capacity %d, %d kept", len(more), cap(more), r.bytes)
	}
	r = bufferPool{taken: true}
	for range 10 {
		r.release(make([]byte, limits.BatchBuffers/3))
	}
	if r.bytes > limits.BatchBuffers || len(r.free) != 3 {
		t.Errorf("%d bytes kept in %d buffers", r.bytes, len(r.free))
	}
	r.expire(5000)
	r.expire(5000 + poolIdle)
	if len(r.free) != 3 {
		t.Error("released while in use")
	}
	if r.expire(5001 + poolIdle); r.bytes != 0 || r.free != nil {
		t.Errorf("%d unused bytes are kept", r.bytes)
	}
}

// The buffer of a batch that is in flight or was dropped is never reused, because Raft may still
// refer to it.
func TestLostBatchKeepsItsMemory(t *testing.T) {
	for _, end := range []func(*rig){(*rig).drop, (*rig).lose} {
		w := newWorld(t)
		w.lead(1)
		s := w.shards[1]
		tell := func(text string) {
			for n := range uint32(100) {
				_ = s.Tell("bob", sendTo(7, n, text))
			}
			s.Flush()
		}
		long := string(bytes.Repeat([]byte("y"), 1000))
		tell(long)
		proposed := s.data
		was := bytes.Clone(proposed)
		tell(long)
		end(s)
		s.term++
		s.Lead(s.term)
		tell(long)
		if len(proposed) <= smallBuffer || !bytes.Equal(proposed, was) {
			t.Errorf("a proposal of %d bytes was written to", len(proposed))
		}
	}
}
