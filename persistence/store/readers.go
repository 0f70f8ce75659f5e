package store

import (
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/overload"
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
	s           *Store
	wake        func()
	most, limit int
	workers     sync.WaitGroup

	// Owned by the loop.
	started []time.Time // of the reads whose done has not run, which end roughly in order

	mu       sync.Mutex
	queued   *sync.Cond
	todo     []read
	finished []read
	closed   bool
	working  int // workers that have a read and do not wait for the disk
}

type read struct {
	rows *excerpt
	work func(Reader)
	done func()
}

// diskWaits is how many further workers take over from those that wait for the disk.
const diskWaits = 30

// NewReaders starts readers that keep so many workers on the processors, and are busy with limit
// unfinished reads. A worker calls wake when the loop should call Finish.
func (s *Store) NewReaders(workers, limit int, wake func()) *Readers {
	r := &Readers{s: s, wake: wake, most: workers, limit: limit}
	r.queued = sync.NewCond(&r.mu)
	for range workers + diskWaits {
		r.workers.Go(r.run)
	}
	return r
}

// Read runs work on a worker, which sees the rows under prefix as they are now. All prefixes must
// have the same length. A later Finish runs done. If keep is set, it first gives the Cache the
// current values of what work has read. Call Read on the loop.
//
// Read drops nothing, so the caller must refuse new work while the readers are Busy.
func (r *Readers) Read(prefix []byte, keep bool, work func(Reader), done func()) {
	r.started = append(r.started, time.Now())
	job := read{r.s.excerpt(prefix, keep), work, done}
	job.rows.pager.waiting = r.waiting
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.todo = append(r.todo, job); r.working+len(r.todo) <= r.most {
		r.queued.Signal()
	}
}

// waiting counts the workers that wait for the disk.
func (r *Readers) waiting(change int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.working -= change; r.working < r.most && len(r.todo) > 0 {
		r.queued.Signal()
	}
}

// Busy reports whether the limit of unfinished reads is reached. Call it on the loop.
func (r *Readers) Busy() bool { return len(r.started) >= r.limit }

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
		job.rows.release()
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

// Close waits for the reads under way, and drops the others. Call it after the loop has ended, and
// before the Store's Close.
func (r *Readers) Close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.queued.Broadcast()
	r.workers.Wait()
}

func (r *Readers) run() {
	for job, ok := r.next(); ok; job, ok = r.next() {
		job.work(job.rows)
		r.mu.Lock()
		r.finished = append(r.finished, job)
		r.working--
		first := len(r.finished) == 1
		r.mu.Unlock()
		if first {
			r.wake()
		}
	}
}

func (r *Readers) next() (job read, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for (len(r.todo) == 0 || r.working >= r.most) && !r.closed {
		r.queued.Wait()
	}
	if r.closed {
		return job, false
	}
	job, r.todo[0] = r.todo[0], read{}
	r.todo, r.working = r.todo[1:], r.working+1
	return job, true
}
