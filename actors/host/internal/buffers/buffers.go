// Package buffers reuses the memory in which batches are encoded.
package buffers

import (
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Pool holds the encoding buffers of all shards' batches. Under load a batch takes
// some hundred kilobytes, and growing each from nothing would be a fifth of the node's
// allocations. The pool keeps at most limits.BatchBuffers bytes, and nothing after poolIdle
// milliseconds without use.
type Pool struct {
	free  [][]byte
	bytes int
	taken bool   // a batch needed a large buffer since the last Expire
	since uint64 // when Expire last saw taken, in milliseconds
}

const (
	// Small is the most memory that a batch keeps for itself.
	Small    = 32 << 10
	poolIdle = 1000
)

// Grow returns data with space for n more bytes. The caller must be the only user of data.
func (p *Pool) Grow(data []byte, n int) []byte {
	need := len(data) + n
	if need <= cap(data) {
		return data
	}
	p.taken = p.taken || need > Small
	for i := len(p.free) - 1; i >= 0; i-- {
		if buf := p.free[i]; cap(buf) >= need {
			p.free = slices.Delete(p.free, i, i+1)
			p.bytes -= cap(buf)
			buf = append(buf, data...)
			p.Release(data)
			return buf
		}
	}
	if need <= Small {
		return slices.Grow(data, n)
	}
	// Grow in large steps, since each one copies the data.
	buf := append(make([]byte, 0, max(4*Small, 2*need)), data...)
	p.Release(data)
	return buf
}

// Release takes the buffer of a settled batch. It returns the buffer if it is small enough
// for the batch to keep.
func (p *Pool) Release(data []byte) []byte {
	data = data[:0]
	if cap(data) <= Small {
		return data
	}
	if p.bytes+cap(data) <= limits.BatchBuffers {
		p.free = append(p.free, data)
		p.bytes += cap(data)
	}
	return nil
}

// Expire frees the pool after poolIdle milliseconds without use.
func (p *Pool) Expire(now uint64) {
	if p.taken || now < p.since {
		p.taken, p.since = false, now
	}
	if now > p.since+poolIdle {
		p.free, p.bytes = nil, 0
	}
}
