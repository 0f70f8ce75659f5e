package store

import (
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/overload"
)

// Reader has the methods of a Store that read, with their rules.
type Reader = interface {
	Get(key []byte) (value []byte, ok bool, err error)
	Scan(prefix, from []byte, fn func(key, value []byte) bool) error
}

// Readers runs reads on worker goroutines, so that the loop never waits for the
// disk or spends its time on them.
type Readers struct {
	// Immutable.
	s       *Store
	wake    func()
	todo    chan read
	workers sync.WaitGroup

	// Owned by the loop.
	started []time.Time // of the reads whose done has not run, which end roughly in order

	mu       sync.Mutex
	finished []read
}

type read struct {
	rows *excerpt
	work func(Reader)
	done func()
}

// NewReaders starts workers that take up to limit reads at a time. A worker calls
// wake when the loop should call Finish.
func (s *Store) NewReaders(workers, limit int, wake func()) *Readers {
	r := &Readers{s: s, wake: wake, todo: make(chan read, limit)}
	for range workers {
		r.workers.Go(r.run)
	}
	return r
}

// Read runs work on a worker. It sees the current value of each row under prefix that the
// caller does not write meanwhile. Other rows, or all if prefix is nil, may be out of date.
// A later Finish gives the Cache the current values of what work has read, and then runs done.
// Read returns false, and does nothing, if the limit is reached. Call it on the loop.
func (r *Readers) Read(prefix []byte, work func(Reader), done func()) bool {
	if len(r.started) == cap(r.todo) {
		return false
	}
	r.started = append(r.started, time.Now())
	r.todo <- read{r.s.excerpt(prefix), work, done}
	return true
}

// Finish runs done for the reads that have ended. Call it on the loop.
func (r *Readers) Finish() {
	if len(r.started) == 0 {
		return
	}
	r.mu.Lock()
	finished := r.finished
	r.finished = nil
	r.mu.Unlock()
	r.started = r.started[len(finished):]
	for _, job := range finished {
		r.s.cache.fill(job.rows)
		job.done()
	}
}

// Backlog returns the reads that are not finished. Call it on the loop.
func (r *Readers) Backlog() overload.Backlog {
	if len(r.started) == 0 {
		return overload.Backlog{}
	}
	return overload.Backlog{Items: len(r.started), Wait: time.Since(r.started[0])}
}

// Close waits for the reads under way. Call it after the loop has ended, and before
// the Store's Close.
func (r *Readers) Close() {
	close(r.todo)
	r.workers.Wait()
}

func (r *Readers) run() {
	for job := range r.todo {
		job.work(job.rows)
		r.mu.Lock()
		r.finished = append(r.finished, job)
		first := len(r.finished) == 1
		r.mu.Unlock()
		if first {
			r.wake()
		}
	}
}
