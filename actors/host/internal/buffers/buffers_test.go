package buffers

import (
	"bytes"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// A batch's buffer is reused by the next batch. The pool is bounded, and releases buffers that go
// unused.
func TestBufferPool(t *testing.T) {
	var r Pool
	small := r.Release(r.Grow(nil, Small))
	if cap(small) == 0 || len(r.free) != 0 {
		t.Errorf("%d bytes stay with the batch, %d are kept", cap(small), r.bytes)
	}
	data := bytes.Repeat([]byte("x"), Small)
	big := r.Grow(data, 1)
	if !bytes.Equal(big, data) || cap(big) < 2*Small {
		t.Errorf("%d bytes became %d with capacity %d", len(data), len(big), cap(big))
	}
	size := cap(big)
	if left := r.Release(big); left != nil || r.bytes != size {
		t.Errorf("%d bytes kept, %d left with the batch", r.bytes, cap(left))
	}
	again := r.Grow(data, 1)
	if &again[0] != &big[0] || r.bytes != 0 || len(r.free) != 0 {
		t.Error("the buffer was not reused")
	}
	if more := r.Grow(again, size); cap(more) < 2*size || !bytes.Equal(more, data) || r.bytes != size {
		t.Errorf("%d bytes with capacity %d, %d kept", len(more), cap(more), r.bytes)
	}
	r = Pool{taken: true}
	for range 10 {
		r.Release(make([]byte, limits.BatchBuffers/3))
	}
	if r.bytes > limits.BatchBuffers || len(r.free) != 3 {
		t.Errorf("%d bytes kept in %d buffers", r.bytes, len(r.free))
	}
	r.Expire(5000)
	r.Expire(5000 + poolIdle)
	if len(r.free) != 3 {
		t.Error("released while in use")
	}
	if r.Expire(5001 + poolIdle); r.bytes != 0 || r.free != nil {
		t.Errorf("%d unused bytes are kept", r.bytes)
	}
}
