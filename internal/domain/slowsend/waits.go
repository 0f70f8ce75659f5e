package slowsend

import (
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Part is a component of a send's latency.
type Part string

// The parts of a send's latency. Time that no other part explains counts as Queue.
const (
	Queue       Part = "queue"
	Load        Part = "load"
	Hook        Part = "hook"
	Sync        Part = "sync"
	Replication Part = "replication"
)

// Parts lists all parts.
var Parts = []Part{Queue, Load, Hook, Sync, Replication}

// Wait is an interval in which a shard's leader delayed sends. An actor waited for its rows
// (Load), a batch waited for the log or the followers (Sync, Replication), or the shard's loop
// did not run (Queue). The JSON form of a Wait is part of the protocol between nodes.
type Wait struct {
	Part  Part      `json:"part"`
	Shard uint32    `json:"-"`
	Actor string    `json:"-"`     // set only if Part is Load
	Batch uint64    `json:"batch"` // tells a leader's batches apart
	Peers Peers     `json:"peers"` // if Part is Replication, the followers that had not responded
	Began time.Time `json:"began"`
	Ended time.Time `json:"ended"` // zero while a load runs

	Node uint16 `json:"-"` // the leader; set by the node that has fetched the wait
}

// Peers holds node numbers, padded with zeros. It is an array so that it needs no allocation.
type Peers [4]uint16

// waiter identifies an actor, or the shard itself if actor is empty.
type waiter struct {
	shard uint32
	actor string
}

// Extend records one interval of a shard's wait, and merges consecutive intervals of the same
// batch and part. It calls peers only for a Replication wait that is long enough to be kept.
func (r *Recorder) Extend(w Wait, peers func() Peers) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := waiter{shard: w.Shard}
	if last := r.latest[key]; last.Batch == w.Batch && last.Part == w.Part && w.Part != Queue {
		w.Began = last.Began
	} else {
		r.keep(last)
	}

	if w.Part == Replication && r.isLong(w) {
		w.Peers = peers()
	}
	r.latest[key] = w
}

// BeginLoad records that an actor waits for its rows, until EndLoad.
func (r *Recorder) BeginLoad(shard uint32, actor string) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest[waiter{shard, actor}] = Wait{Part: Load, Shard: shard, Actor: actor, Began: time.Now()}
}

// EndLoad ends the wait that BeginLoad has recorded.
func (r *Recorder) EndLoad(shard uint32, actor string) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if w, ok := r.latest[waiter{shard, actor}]; ok {
		delete(r.latest, waiter{shard, actor})
		w.Ended = time.Now()
		r.keep(w)
	}
}

func (r *Recorder) isLong(w Wait) bool {
	return r.IsSlow(w.Ended.Sub(w.Began) * limits.SlowWaitShare)
}

func (r *Recorder) keep(w Wait) {
	switch {
	case !r.isLong(w):
	case len(r.past) < limits.SlowWaits:
		r.past = append(r.past, w)
	default:
		r.past[r.oldest], r.oldest = w, (r.oldest+1)%len(r.past)
	}
}

// Waits returns the long waits of an actor and of its shard between two times, including waits
// that are still in progress.
func (r *Recorder) Waits(shard uint32, actor string, since, now time.Time) (found []Wait) {
	add := func(w Wait) {
		if w.Part == Load && w.Ended.IsZero() {
			w.Ended = now
		}
		concernsActor := w.Shard == shard && (w.Actor == "" || w.Actor == actor)
		if concernsActor && w.Ended.After(since) && r.isLong(w) {
			found = append(found, w)
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.past {
		add(w)
	}
	add(r.latest[waiter{shard: shard}])
	add(r.latest[waiter{shard, actor}])
	return found
}
