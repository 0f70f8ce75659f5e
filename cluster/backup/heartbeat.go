package backup

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"
)

const (
	heartbeatEvery = 5 * time.Second
	// progressTimeout is longer than any wait with a limit of its own. A read from a disk has none.
	progressTimeout = 3 * time.Minute
)

// heartbeat fills the pauses of a stream with empty records, so that the receiver can soon tell
// a node that waits from one that has stalled. Each Write must be a whole record.
type heartbeat struct {
	stop func() // returns after the last heartbeat

	mu      sync.Mutex
	w       io.Writer
	written time.Time
}

func startHeartbeat(w io.Writer) *heartbeat {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	h := &heartbeat{w: w, written: time.Now(), stop: func() { cancel(); running.Wait() }}
	running.Go(func() {
		for alive := true; alive; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(heartbeatEvery / 2):
				alive = h.beat()
			}
		}
	})
	return h
}

func (h *heartbeat) beat() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	idle := time.Since(h.written)
	if idle > progressTimeout {
		_ = writeRecord(h.w, kindError, fmt.Appendf(nil, "the node has read no data for %v; check its disk", progressTimeout)) // or else the silence ends the stream
		return false
	}
	return idle < heartbeatEvery/2 || writeRecord(h.w, kindRows, nil) == nil
}

func (h *heartbeat) Write(p []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	n, err := h.w.Write(p)
	h.written = time.Now()
	return n, err
}
