package node

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/processor"
)

// The CPU wait is how late a sleeping goroutine wakes. The sleeps have random lengths, so that they do not synchronise with
// the period of a CPU quota. The reported value is the longest wait that at least cpuLateSamples of the last cpuSamples
// samples have reached, so a single pause does not affect it.
const (
	cpuSampleEvery             = 500 * time.Millisecond
	cpuSamples, cpuLateSamples = 16, 6
)

// cpuWait measures how long the process waits for a processor. Any goroutine may call reading.
type cpuWait struct {
	waits   [cpuSamples]time.Duration
	starved [cpuSamples]time.Duration // like waits, but 0 where the process was busy with its own work
	next    int
	latest  atomic.Pointer[route.Reading]
}

func (c *cpuWait) run(ctx context.Context) {
	for {
		sleep := cpuSampleEvery/2 + rand.N(cpuSampleEvery)
		began, used := time.Now(), processor.Time()
		select {
		case <-ctx.Done():
			return
		case <-time.After(sleep):
			c.note(sleep, time.Since(began), processor.Time()-used)
		}
	}
}

// note records one sample: the requested sleep time, the actual sleep time, and the CPU time that the process used
// meanwhile.
func (c *cpuWait) note(sleep, took, used time.Duration) {
	c.waits[c.next], c.starved[c.next] = took-sleep, 0
	if used < took/2 {
		c.starved[c.next] = took - sleep
	}
	c.next = (c.next + 1) % cpuSamples

	typical := func(waits [cpuSamples]time.Duration) time.Duration {
		slices.Sort(waits[:])
		return waits[cpuSamples-cpuLateSamples]
	}
	c.latest.Store(&route.Reading{Wait: typical(c.waits), Excused: typical(c.starved) < route.SlowCPUWait})
}

func (c *cpuWait) reading() route.Reading {
	if r := c.latest.Load(); r != nil {
		return *r
	}
	return route.Reading{}
}
