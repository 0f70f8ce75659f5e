// Package logrepair reopens the Raft log after a failure that may be temporary,
// such as a full disk. The node refuses all writes until a repair succeeds.
package logrepair

import (
	"errors"
	"log/slog"
	"time"

	"github.com/rookery-im/rookery/cluster/shard"
)

// The delay after a failed repair doubles from minBackoff to maxBackoff.
const (
	minBackoff = time.Second
	maxBackoff = 30 * time.Second
)

// Replicas are the Raft groups that write to the log.
type Replicas interface {
	// Err matches shard.ErrLog while the log is broken.
	Err() error
	Resume() error
}

// Repairer retries the repair with back-off. It belongs to the loop. All exported
// fields must be set.
type Repairer struct {
	Replicas Replicas
	// Repair repairs the log. It runs in a goroutine, because the disk may hang.
	Repair func() error
	// Go starts a goroutine that the node waits for when it closes.
	Go  func(func())
	Log *slog.Logger

	result  chan error // nil unless a repair is running
	next    time.Time  // earliest start of the next repair
	backoff time.Duration
}

// Tick starts a repair if one is due, or collects the result of the running one.
func (r *Repairer) Tick(now time.Time) {
	if r.result != nil {
		select {
		case err := <-r.result:
			r.result = nil
			r.finish(now, err)
		default:
		}
		return
	}
	if now.Before(r.next) || !errors.Is(r.Replicas.Err(), shard.ErrLog) {
		return
	}
	result := make(chan error, 1)
	r.result = result
	r.Go(func() { result <- r.Repair() })
}

func (r *Repairer) finish(now time.Time, err error) {
	if err == nil {
		err = r.Replicas.Resume()
	}
	if err == nil {
		r.backoff, r.next = 0, time.Time{}
		r.Log.Info("the log is repaired")
		return
	}
	r.backoff = min(max(2*r.backoff, minBackoff), maxBackoff)
	r.next = now.Add(r.backoff)
	r.Log.Error("the log cannot be repaired yet; refusing all writes", "err", err, "retry_in", r.backoff)
}
