package node

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/rookery-im/rookery/cluster/clock"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/persistence/store"
)

// startMaintenance starts to verify the store every hour, and to erase deleted data.
func (n *Node) startMaintenance(ctx context.Context) {
	if n.credentials.enroll != nil {
		n.running.Go(func() { n.credentials.enroll.Run(ctx) })
		calls := &callWatcher{cfg: &n.cfg, agent: n.agent, users: n.users, calls: n.credentials.enroll.LinkAttempts()}
		n.checks.Add(calls.problem)
		n.running.Go(func() { calls.run(ctx) })
	}
	n.running.Go(func() { n.history.Run(ctx) })
	n.running.Go(func() { n.time.Run(ctx) })
	e := &n.erasers
	e.open()
	if !n.first.light() {
		for i, l := range n.shardLoops {
			e.start(ctx, l, n.dir.StoreOf(i), l.startMaintenance(ctx))
		}
	}
	e.register(n.registry)
	n.checks.Add(e.problem)
}

// startMaintenance starts to verify the store, and returns the function that purges it in between.
func (l *loop) startMaintenance(ctx context.Context) (purge func(context.Context) error) {
	n := l.node
	var exclusive sync.Mutex // the store takes one such call at a time
	maintain := func(ctx context.Context, work func(context.Context) error) error {
		exclusive.Lock()
		defer exclusive.Unlock()
		err := work(ctx)
		if errors.Is(err, store.ErrDamaged) {
			// The next compaction could lose rows permanently.
			n.fail(wrap("store maintenance", err))
			n.loops.wake()
		}
		return err
	}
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
	return func(ctx context.Context) error { return maintain(ctx, l.store.Purge) }
}

func (l *loop) verifyStore(ctx context.Context) error {
	n := l.node
	_, err := l.store.Maintain(ctx)
	switch {
	case err == nil, ctx.Err() != nil:
	case errors.Is(err, store.ErrBroken):
		n.fail(wrap("store maintenance", err))
		n.loops.wake()
	default:
		n.cfg.Log.Warn("store maintenance failed", "err", err)
	}
	return err
}

// timeSaver saves the time, which the next start compares its clock with.
type timeSaver struct {
	clock *clock.Clock // nil if Start failed early
	dir   *datadir.Dir
	log   *slog.Logger
	mu    sync.Mutex
}

func (s *timeSaver) run(ctx context.Context) {
	t := time.NewTicker(time.Minute)
	defer t.Stop()
	for {
		s.save()
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
}

func (s *timeSaver) save() {
	if s.clock == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if seen, ok := s.clock.Advance(); ok {
		if err := s.dir.SetLastTime(seen); err != nil {
			s.log.Warn("cannot save the current time; the next start will compare its clock with an older one", "err", err)
		}
	}
}
