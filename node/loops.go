package node

import (
	"context"
	"errors"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/node/settings"
)

var errLoopBusy = errors.New("the event loop is not accepting work")

// defaultLoopsMax bounds the default, because each loop has its own write buffers and syncs.
const defaultLoopsMax = 8

// loopCount returns the setting loops. Its default leaves half of the cores to the
// collector, checkpoints, links and REST.
func loopCount(c *settings.Config) int {
	if c.Loops > 0 {
		return c.Loops
	}
	return memoryOf(c).count(minLoopMemory, min(runtime.GOMAXPROCS(0)/2, defaultLoopsMax))
}

// makeLoops creates the loops, without their parts.
func (n *Node) makeLoops() {
	wanted, shardLoops := loopCount(&n.cfg), n.dir.ShardLoops()
	if wanted != shardLoops && n.cfg.IsDataNode() {
		n.cfg.Log.Info("the number of loops that own shards was fixed when the data directory was created; see docs/operators/capacity.md", "loops", max(wanted, shardLoops), "shardLoops", shardLoops)
	}
	busy := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rookery_loop_busy_seconds_total", Help: "Time that an event loop was busy, rather than waiting for input.",
	}, []string{"loop"})
	n.registry.MustRegister(busy)
	for i := range max(wanted, shardLoops) {
		n.loops = append(n.loops, &loop{node: n, index: i, shards: route.NewShardTable(), busy: busy.WithLabelValues(strconv.Itoa(i)), done: make(chan struct{})})
	}
	n.first, n.shardLoops = n.loops[0], n.loops[:shardLoops]
}

// run runs the loops until stop is closed or the node fails.
func (n *Node) run() {
	defer close(n.done)
	var loops sync.WaitGroup
	for _, l := range n.loops {
		loops.Go(l.run)
	}
	loops.Wait()
}

func (n *Node) ended() bool {
	select {
	case <-n.stop:
		return true
	default:
		return n.failed.Load() != nil
	}
}

func (l *loop) ended() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// call runs f on the loop and waits for it.
func (l *loop) call(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	if !l.conns.Post(func() { done <- f() }) {
		return errLoopBusy
	}
	select {
	case err := <-done:
		return err
	case <-l.done:
		return errLoopBusy
	case <-ctx.Done():
		return ctx.Err()
	}
}

// loopSet is some or all of the node's loops. It begins with the first.
type loopSet []*loop

// wake wakes every loop.
func (s loopSet) wake() {
	for _, l := range s {
		l.wake()
	}
}

// ownerOf returns the loop that owns a Raft group, if s is the loops that own shards.
func (s loopSet) ownerOf(group uint32) *loop { return s[route.LoopOfShard(group, len(s))] }

// sum adds up what count returns on each loop.
func (s loopSet) sum(count func(*loop) int) (int, error) {
	total := 0
	for _, l := range s {
		if err := l.call(context.Background(), func() error { total += count(l); return nil }); err != nil {
			return 0, err
		}
	}
	return total, nil
}

// await polls until cond is true on every loop, or the time is up.
func (s loopSet) await(until time.Time, cond func(*loop) bool) {
	t := time.NewTicker(20 * time.Millisecond)
	defer t.Stop()
	for time.Now().Before(until) {
		open, err := s.sum(func(l *loop) int {
			if cond(l) {
				return 0
			}
			return 1
		})
		if err == nil && open == 0 {
			return
		}
		select {
		case <-t.C:
		case <-s[0].done:
			return
		}
	}
}
