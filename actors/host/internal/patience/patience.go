// Package patience decides how long a batch may wait before it is proposed.
//
// At first a batch waits for other writes of its shard, which saves a log entry. Later it joins the
// proposal of any other shard, which saves the syncs and the writes between nodes. In the end it goes alone.
// A batch has the patience of its most urgent write.
package patience

import (
	"time"

	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Urgency says who waits for a write. Package limits gives the reasons for the times.
type Urgency uint8

const (
	Awaited     Urgency = iota // a client waits for it
	LowPriority                // a send from a device near its rate limit
	Lazy                       // an actor.Output.Lazy with effects that a client waits for
	Receipt                    // a receipt or a read
	Unawaited                  // nobody waits for it, as for an ack or a disconnect
)

// waits says after how long a write joins another shard's proposal, and after how long it goes alone.
var waits = [...]struct{ join, alone time.Duration }{
	LowPriority: {0, limits.LazyDelay},
	Lazy:        {limits.LazyDelay, limits.LazyDelay},
	Receipt:     {limits.ReceiptDelay - limits.JoinWindow, limits.ReceiptDelay},
	Unawaited:   {limits.RideDelay - limits.JoinWindow, limits.RideDelay},
}

// Deadline is when one batch must be proposed. Times are in milliseconds. The zero value has passed.
type Deadline struct {
	awaited         bool
	since           uint64 // when the first write came that may wait
	joinAt, aloneAt uint64
}

// Add takes a further write into account. It reads the clock only for a write that may wait.
func (d *Deadline) Add(u Urgency, clock func() uint64) {
	if u == Awaited {
		d.awaited = true
		return
	}

	now := clock()
	joinAt, aloneAt := now+millis.Of(waits[u].join), now+millis.Of(waits[u].alone)
	if d.since == 0 {
		d.since, d.joinAt, d.aloneAt = now, joinAt, aloneAt
	} else if now >= d.since { // otherwise the clock was set back, and the batch is due anyway
		d.joinAt, d.aloneAt = min(d.joinAt, joinAt), min(d.aloneAt, aloneAt)
	}
}

// Awaited reports whether any write is Awaited.
func (d *Deadline) Awaited() bool { return d.awaited }

// Since returns when the batch began to wait, or 0.
func (d *Deadline) Since() uint64 { return d.since }

// MayJoin reports whether the batch should go with another shard's proposal.
func (d *Deadline) MayJoin(now uint64) bool { return now >= d.joinAt || now < d.since }

// Left returns how much longer the batch may wait. A clock that was set back ends the wait.
func (d *Deadline) Left(now uint64) time.Duration {
	if d.awaited || now >= d.aloneAt || now < d.since {
		return 0
	}
	return time.Duration(d.aloneAt-now) * time.Millisecond
}
