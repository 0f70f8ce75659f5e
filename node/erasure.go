package node

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/actors/user/keys"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/persistence/erasure"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// erasers erase the deleted data of a node, one for each shard loop.
type erasers struct {
	started time.Time
	passes  *prometheus.CounterVec

	mu     sync.Mutex // the first loop sets within while Start adds to all
	within time.Duration
	all    []*erasure.Eraser
}

func (e *erasers) setWithin(within time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.within = cmp.Or(within, erasure.DefaultWithin)
	for _, one := range e.all {
		one.SetWithin(e.within)
	}
}

// hurry starts an erasure pass on each loop.
func (e *erasers) hurry() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, one := range e.all {
		one.Hurry()
	}
}

func (e *erasers) limit() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.within
}

// open precedes the first start.
func (e *erasers) open() {
	e.started = time.Now()
	e.passes = prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: "rookery", Subsystem: "store", Name: "erasures_total", Help: "Erasure passes, which remove deleted data from the log and the store, by result: done or failed.",
	}, []string{"result"})
	e.passes.WithLabelValues("done")
	e.passes.WithLabelValues("failed")
}

// start starts the eraser of a loop, whose store is in dir.
func (e *erasers) start(ctx context.Context, l *loop, dir string, purge func(context.Context) error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	one := erasure.New(erasure.Config{
		Within: e.within, File: filepath.Join(dir, "ERASED"), Log: l.log, Replicas: l.replicas, Purge: purge,
		Done: e.count, Logger: l.logger("erasure"),
	})
	e.all = append(e.all, one)
	l.node.running.Go(func() { one.Run(ctx) })
}

func (e *erasers) count(err error) {
	result := "done"
	if err != nil {
		result = "failed"
	}
	e.passes.WithLabelValues(result).Inc()
}

// register follows the last start.
func (e *erasers) register(r prometheus.Registerer) {
	seconds := func(name, help string, read func() time.Duration) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "rookery", Subsystem: "store", Name: name, Help: help},
			func() float64 { return read().Seconds() })
	}
	r.MustRegister(e.passes,
		seconds("deleted_data_age_seconds", "Upper bound on the age of the oldest deleted data that is still on disk.", e.age),
		seconds("erase_within_seconds", "Value of the erase-within setting, which limits how long deleted data stays on disk.", e.limit))
}

func (e *erasers) age() (oldest time.Duration) {
	for _, one := range e.all {
		oldest = max(oldest, one.Age())
	}
	return oldest
}

// erasureGrace is the time that a node has after its start, to erase what has waited while it was down.
const erasureGrace = 15 * time.Minute

func (e *erasers) problem() *status.Problem {
	if e.age() <= e.limit() || time.Since(e.started) < erasureGrace {
		return nil
	}
	return &status.Problem{
		Kind: "erasure", Cause: fmt.Sprintf("deleted data has stayed on its disk for longer than erase-within (%v)", e.limit()),
		Next: "Fix the error shown in its log. If there is no error, raise erase-within or use a faster disk.",
	}
}

// keyMayStay reports whether the key of a deleted row holds only what docs/operators/erasure.md lists as
// staying for good: an account's name, who wrote to it, counters, times and message ids.
func keyMayStay(key []byte) bool {
	space, id, kind, _, err := mailbox.Split(key)
	if err != nil || space.Shard == 0 { // the meta group has other keys
		return false
	}
	switch kind {
	case mailbox.Entry, mailbox.Summary, mailbox.Result, mailbox.Sender, mailbox.Outbox:
		return true
	case mailbox.Job, mailbox.JobIndex:
		return id == ""
	}
	return history.Owns(kind) || keys.IsPrekey(id, kind)
}
