package shard

import (
	"context"
	"sync"
	"time"
)

// background runs disk work off the loop, and brings the results back to the loop.
type background struct {
	config  *Config
	collect func()          // collects the results, on the loop
	ctx     context.Context // ends when the Set is closed
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	finished []func() // guarded by mu: results to run on the loop
}

// wake asks the loop to collect results. If Post fails, the next round collects them.
func (b *background) wake() { b.config.Post(b.collect) }

// job calls run off the loop, and then the function that it returns on the loop.
func (b *background) job(work Work, run func() func()) {
	whole := func() { b.onLoop(run()) }
	if b.config.Offload != nil {
		b.config.Offload(work, whole)
	} else {
		b.running.Go(whole)
	}
}

// onLoop has the loop call f. Any goroutine may call it.
func (b *background) onLoop(f func()) {
	b.mu.Lock()
	b.finished = append(b.finished, f)
	b.mu.Unlock()
	b.wake()
}

// runFinished calls the functions that wait for the loop.
func (b *background) runFinished() {
	b.mu.Lock()
	finished := b.finished
	b.finished = nil
	b.mu.Unlock()
	for _, done := range finished {
		done()
	}
}

const awaitPoll = 10 * time.Millisecond

// await calls try on the loop until it returns true. If await fails, try has not returned true, and is not called again.
func (b *background) await(ctx context.Context, try func() bool) error {
	for {
		var once sync.Once
		done, tried := false, make(chan struct{})
		b.onLoop(func() {
			once.Do(func() { done = try() })
			close(tried)
		})
		select {
		case <-tried:
		case <-ctx.Done():
			once.Do(func() {})
		}
		if done {
			return nil
		}
		select {
		case <-time.After(awaitPoll):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
