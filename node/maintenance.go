package node

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/persistence/erasure"
	"github.com/rookery-im/rookery/persistence/store"
)

// startMaintenance starts to verify the store every hour, and to erase deleted data.
func (n *Node) startMaintenance(ctx context.Context) {
	if n.credentials.enroll != nil {
		n.running.Go(func() { n.credentials.enroll.Run(ctx) })
		calls := callWatcher{n, new(atomic.Bool)}
		n.checks.Add(calls.problem)
		n.running.Go(func() { calls.run(ctx) })
	}
	passes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: "rookery", Subsystem: "store", Name: "erasures_total", Help: "Passes that erase deleted data from the log and the store, by result.",
	}, []string{"result"})
	n.registry.MustRegister(passes)
	done, failed := passes.WithLabelValues("done"), passes.WithLabelValues("failed")
	if n.light() {
		return
	}
	for _, l := range n.shardLoops {
		l.startMaintenance(ctx, done, failed)
	}
}

func (l *loop) startMaintenance(ctx context.Context, done, failed prometheus.Counter) {
	n := l.node
	var exclusive sync.Mutex // the store takes one such call at a time
	maintain := func(ctx context.Context, work func(context.Context) error) error {
		exclusive.Lock()
		defer exclusive.Unlock()
		err := work(ctx)
		if errors.Is(err, store.ErrDamaged) {
			// The next compaction could lose rows permanently.
			n.fail(wrap("store maintenance", err))
			n.wake()
		}
		return err
	}
	n.running.Go(func() {
		erasure.Run(ctx, erasure.Config{
			Within: cmp.Or(n.cfg.EraseWithin, erasure.DefaultWithin), Log: l.log, Replicas: l.replicas,
			Purge: func(ctx context.Context) error { return maintain(ctx, l.store.Purge) },
			Done: func(err error) {
				if err != nil {
					failed.Inc()
				} else {
					done.Inc()
				}
			},
			Logger: l.logger("erasure"),
		})
	})
	n.running.Go(func() {
		t := time.NewTicker(maintenanceEvery)
		defer t.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-t.C:
				_ = maintain(ctx, l.verifyStore) // verifyStore has reported it
			}
		}
	})
}

func (l *loop) verifyStore(ctx context.Context) error {
	n := l.node
	_, err := l.store.Maintain(ctx)
	switch {
	case err == nil, ctx.Err() != nil:
	case errors.Is(err, store.ErrBroken):
		n.fail(wrap("store maintenance", err))
		n.wake()
	default:
		n.cfg.Log.Warn("store maintenance failed", "err", err)
	}
	return err
}

// saveTimePeriodically saves the time, which the next start compares its clock with.
func (n *Node) saveTimePeriodically(ctx context.Context) {
	t := time.NewTicker(time.Minute)
	defer t.Stop()
	for {
		n.saveTime()
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
}

func (n *Node) saveTime() {
	if n.clock == nil { // Start failed early
		return
	}
	n.saveTimeMu.Lock()
	defer n.saveTimeMu.Unlock()
	if seen, ok := n.clock.ToSave(); ok {
		if err := n.dir.SetLastTime(seen); err != nil {
			n.cfg.Log.Warn("cannot save the current time; the next start will compare its clock with an older one", "err", err)
		}
	}
}
