package jobs

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/domain/job"
)

// logEvery is the least time between two warnings of one kind and queue.
const logEvery = time.Minute

// report counts and logs what happens to the jobs of one queue.
type report struct {
	log                     *slog.Logger
	done, failed            prometheus.Counter
	full, expiry, rejection prometheus.Counter
	seconds                 prometheus.Observer

	// When each warning was last logged.
	failedAt, fullAt, expiryAt, rejectionAt atomic.Pointer[time.Time]
}

func newReports(with prometheus.Registerer, log *slog.Logger) (reports [job.Queues]*report) {
	counter := func(name, help, label string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: "rookery", Subsystem: "jobs", Name: name, Help: help}, []string{"queue", label})
	}
	attempts := counter("attempts_total", "Attempts to run a job, by result: done or failed.", "result")
	drops := counter("drops_total", "Dropped jobs, by reason: full (the queue was full), expired, or rejected (a retry cannot succeed).", "reason")
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Namespace: "rookery", Subsystem: "jobs", Name: "attempt_seconds", Help: "Duration of an attempt to run a job.",
		Buckets: prometheus.ExponentialBuckets(0.001, 4, 8),
	}, []string{"queue"})
	if with != nil {
		with.MustRegister(attempts, drops, seconds)
	}
	for _, q := range []job.Queue{job.Webhooks, job.Push, job.Purge} {
		name := q.String()
		reports[q] = &report{
			log: log.With("queue", name), seconds: seconds.WithLabelValues(name),
			done: attempts.WithLabelValues(name, "done"), failed: attempts.WithLabelValues(name, "failed"),
			full: drops.WithLabelValues(name, "full"), expiry: drops.WithLabelValues(name, "expired"), rejection: drops.WithLabelValues(name, "rejected"),
		}
	}
	reports[job.Failed] = reports[job.Webhooks] // a lost event raises the same alarm from either queue
	return reports
}

func (r *report) attempted(result job.Result, took time.Duration) {
	r.seconds.Observe(took.Seconds())
	switch result.Outcome {
	case job.Done:
		r.done.Inc()
	case job.Retry:
		r.failed.Inc()
		r.warn(&r.failedAt, "a job failed; retrying", "err", result.Err)
	case job.Drop:
		r.failed.Inc()
		r.rejection.Inc()
		r.warn(&r.rejectionAt, "dropping a job that cannot succeed", "err", result.Err)
	}
}

func (r *report) expired() {
	r.expiry.Inc()
	r.warn(&r.expiryAt, "dropping jobs that have expired")
}

func (r *report) overflowed() {
	r.full.Inc()
	r.warn(&r.fullAt, "a job queue is full; dropping new jobs")
}

// DroppedSince reports whether a queue was full, or its jobs expired, after a time. It may miss the
// drops that follow another within logEvery. Any goroutine may call it.
func (r *Runner) DroppedSince(queue job.Queue, since time.Time) bool {
	full, expiry := r.reports[queue].fullAt.Load(), r.reports[queue].expiryAt.Load()
	return full != nil && full.After(since) || expiry != nil && expiry.After(since)
}

func (r *report) warn(last *atomic.Pointer[time.Time], msg string, args ...any) {
	if was := last.Load(); was == nil || time.Since(*was) >= logEvery {
		if now := time.Now(); last.CompareAndSwap(was, &now) {
			r.log.Warn(msg, args...)
		}
	}
}
