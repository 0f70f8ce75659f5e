package files

import (
	"sync"
	"time"
)

// A run is the blocks that a Reader loads together. Long runs save system calls and packets,
// but a slow client would keep their memory for long, and so gets single blocks.
const (
	maxRun = 8
	// fastBlock is the time in which a fast caller takes a block: 65 MB/s.
	fastBlock = time.Millisecond
)

var (
	runBuffers = sync.Pool{New: func() any { return new([maxRun * BlockSize]byte) }}
	// runSlots limits the buffers in use. Further Readers load single blocks.
	runSlots = make(chan struct{}, 8)
)

// runs adapts the length of a Reader's runs to the speed of its caller.
type runs struct {
	blocks int64     // allowed in the last run
	loaded time.Time // when the last run was ready
	buffer *[maxRun * BlockSize]byte
}

// next ends the last run. It returns the buffer for one of up to so many blocks, or nil for a
// single block.
func (r *runs) next(wanted int64) []byte {
	r.release()
	if took := int64(time.Since(r.loaded) / fastBlock); took <= r.blocks {
		r.blocks = min(r.blocks+1, maxRun)
	} else {
		r.blocks = max(1, r.blocks*r.blocks/took) // shorter in proportion to the delay
	}
	if wanted = min(wanted, r.blocks); wanted <= 1 {
		return nil
	}
	select {
	case runSlots <- struct{}{}:
		r.buffer = runBuffers.Get().(*[maxRun * BlockSize]byte)
		return r.buffer[:wanted*BlockSize]
	default:
		return nil
	}
}

func (r *runs) release() {
	if r.buffer != nil {
		runBuffers.Put(r.buffer)
		r.buffer = nil
		<-runSlots
	}
}
