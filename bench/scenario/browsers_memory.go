package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"sync/atomic"

	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/target"
)

// memoryWatch ends a run before the machine's memory runs out.
type memoryWatch struct {
	peak   atomic.Int64 // anonymous memory of a lone node
	node   *target.Node
	cancel context.CancelFunc
	ended  chan error
}

var errExhausted = errors.New("lower --sessions")

// watchMemory returns a context that ends when the run must.
func watchMemory(ctx context.Context, node *target.Node) (context.Context, *memoryWatch) {
	ctx, cancel := context.WithCancel(ctx)
	m := &memoryWatch{node: node, cancel: cancel, ended: make(chan error, 1)}
	go func() {
		defer cancel()
		var err error
		for err == nil && pass(ctx, guardEvery) == nil {
			err = m.check()
		}
		m.ended <- err
	}()
	return ctx, m
}

func (m *memoryWatch) check() error {
	machineGuard := guard{root: os.DirFS("/")}
	if r := machineGuard.scarcest(); r.Share() >= shareAbort {
		return fmt.Errorf("stopped with %.0f%% of the %s in use: %w", 100*r.Share(), r.Name, errExhausted)
	}
	if len(m.node.Others) > 0 { // they may be restarting
		return nil
	}
	if p, err := machine.ReadProcess(m.node.About.PID); err == nil { // a node that has died ends the run itself
		m.peak.Store(max(m.peak.Load(), p.Anonymous))
	}
	return nil
}

// stop returns why the watch has ended the run, if it has.
func (m *memoryWatch) stop() error {
	m.cancel()
	err := <-m.ended
	if errors.Is(err, errExhausted) {
		return errors.Join(err, m.node.KillAll()) // recording the end of every session would take more memory
	}
	return err
}

// collectedHeap returns the live heap of all nodes. The second collection empties the pools.
func collectedHeap(ctx context.Context, node *target.Node) (float64, error) {
	for _, n := range slices.Repeat(node.All(), 2) {
		if _, err := n.Collect(ctx); err != nil {
			return 0, err
		}
	}
	m, err := node.Metrics(ctx)
	return m["go_memstats_heap_alloc_bytes"], err
}

// collectOften keeps the generator small while it connects. Its result restores the collector's settings.
func collectOften() (restore func()) {
	const growthPercent = 50
	percent, limit := debug.SetGCPercent(growthPercent), debug.SetMemoryLimit(-1)
	return func() {
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
	}
}

// collectRarely leaves the CPUs to the node until the generator has a gigabyte of garbage. Go would
// otherwise collect every two minutes, for seconds. It returns the live heap.
func collectRarely() uint64 {
	const garbageMax = 1 << 30
	debug.FreeOSMemory()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	debug.SetMemoryLimit(int64(m.Sys-m.HeapReleased) + garbageMax)
	debug.SetGCPercent(-1)
	return m.HeapAlloc
}
