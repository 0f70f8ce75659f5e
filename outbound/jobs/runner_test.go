package jobs

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// rig is a Runner in a bubble. A job's body says what its handler does.
type rig struct {
	*Runner
	t      *testing.T
	began  time.Time
	number uint64

	mu       sync.Mutex
	attempts map[uint64][]time.Duration
}

func now() uint64 { return uint64(time.Now().UnixMilli()) }

func count(c prometheus.Counter) float64 {
	var m dto.Metric
	_ = c.Write(&m) // a counter never fails
	return m.GetCounter().GetValue()
}

func run(t *testing.T, test func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, began: time.Now(), attempts: map[uint64][]time.Duration{}}
		r.Runner = New(Config{Now: now, Expiry: now, Log: slog.New(slog.DiscardHandler)})
		defer r.Close()
		r.Handle(job.Webhooks, r.handle)
		r.Handle(job.Push, r.handle)
		test(r)
	})
}

func (r *rig) handle(ctx context.Context, j job.Job) job.Result {
	r.mu.Lock()
	r.attempts[j.Number] = append(r.attempts[j.Number], time.Since(r.began))
	n := len(r.attempts[j.Number])
	r.mu.Unlock()
	switch body := string(j.GetBody()); {
	case body == "hang":
		<-ctx.Done()
		return job.Result{Outcome: job.Retry}
	case body == "fail", body == "fail twice" && n <= 2:
		return job.Result{Outcome: job.Retry}
	case body == "later" && n == 1:
		return job.Result{Outcome: job.Retry, After: 30 * time.Second}
	case body == "reject":
		return job.Result{Outcome: job.Drop}
	case body == "panic":
		return []job.Result{}[n]
	}
	return job.Result{}
}

func (r *rig) start(queue job.Queue, body string, j *storepb.Job) uint64 {
	r.number++
	j.Body, j.Created, j.Expires = []byte(body), now(), now()+uint64(time.Hour.Milliseconds())
	r.Start(job.Job{Ref: job.Ref{Shard: 1, Queue: queue, Number: r.number}, Job: j})
	return r.number
}

// after lets time pass, and expects the jobs that have finished since the last call.
func (r *rig) after(d time.Duration, queue job.Queue, want ...uint64) {
	r.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	if got := r.Finished(1, queue, 100); !slices.Equal(got, want) {
		r.t.Fatalf("after %v: finished %v, want %v", time.Since(r.began), got, want)
	}
}

func TestAFailureDelaysOnlyItsKey(t *testing.T) {
	run(t, func(r *rig) {
		first := r.start(job.Webhooks, "fail twice", &storepb.Job{Key: "a"})
		second := r.start(job.Webhooks, "", &storepb.Job{Key: "a"})
		other := r.start(job.Webhooks, "", &storepb.Job{Key: "b"})
		r.after(0, job.Webhooks, other)
		r.after(5*time.Second, job.Webhooks, first, second)
		again := r.start(job.Webhooks, "", &storepb.Job{Key: "a"})
		r.after(0, job.Webhooks, again)
	})
}

func TestBackoffUntilExpiry(t *testing.T) {
	run(t, func(r *rig) {
		n := r.start(job.Push, "fail", &storepb.Job{})
		r.after(time.Hour-time.Second, job.Push)
		r.after(2*time.Second, job.Push, n)
		if got := len(r.attempts[n]); got < 48 {
			t.Fatalf("%d attempts in an hour", got)
		}
		want, exact := time.Second, 0
		for i, at := range r.attempts[n][1:] {
			gap := at - r.attempts[n][i]
			if at < time.Hour-time.Second && (gap < want || gap > want+want/4) {
				t.Errorf("retry %d came after %v, want %v", i+1, gap, want)
			}
			if gap == want {
				exact++
			}
			want = min(2*want, time.Minute)
		}
		if exact > 1 || count(r.reports[job.Push].expiry) != 1 {
			t.Errorf("%d retries had no jitter, or the drop was not counted", exact)
		}
	})
}

func TestNotBeforeAndRetryAfter(t *testing.T) {
	run(t, func(r *rig) {
		n := r.start(job.Push, "later", &storepb.Job{NotBefore: now() + 5000})
		r.after(time.Minute, job.Push, n)
		if got := r.attempts[n]; !slices.Equal(got, []time.Duration{5 * time.Second, 35 * time.Second}) {
			t.Errorf("attempts at %v", got)
		}
	})
}

func TestRejectedJobsAreCounted(t *testing.T) {
	run(t, func(r *rig) {
		r.after(0, job.Push, r.start(job.Push, "reject", &storepb.Job{}))
		r.after(0, job.Push, r.start(job.Push, "panic", &storepb.Job{}))
		if got := count(r.reports[job.Push].rejection); got != 2 {
			t.Errorf("%v were counted", got)
		}
	})
}

func TestSlowDestinationsStarveNoOther(t *testing.T) {
	run(t, func(r *rig) {
		for range 2 * limits.PushWorkers {
			r.start(job.Webhooks, "hang", &storepb.Job{})
			r.start(job.Push, "hang", &storepb.Job{Destination: "slow"})
		}
		r.after(0, job.Push, r.start(job.Push, "", &storepb.Job{Destination: "quick"}))
		if got, want := len(r.attempts), limits.WebhookWorkers+limits.PushWorkersPerDestination+1; got != want {
			t.Errorf("%d jobs were attempted, want %d", got, want)
		}
	})
}

// A receiver that refuses at once must not be called as fast as it can refuse.
func TestAttemptsAtADeadDestinationAreBounded(t *testing.T) {
	run(t, func(r *rig) {
		for range 10 * limits.WebhookWorkers {
			r.start(job.Webhooks, "fail", &storepb.Job{})
		}
		r.after(2500*time.Millisecond, job.Webhooks)
		if got := count(r.reports[job.Webhooks].failed); got != 3*limits.WebhookWorkers {
			t.Errorf("%v attempts", got)
		}
	})
}

// The next leader has the jobs. This node must neither run them nor report them as finished.
func TestCancel(t *testing.T) {
	run(t, func(r *rig) {
		r.start(job.Webhooks, "", &storepb.Job{NotBefore: now() + 1000})
		for range 2 * limits.WebhookWorkers {
			r.start(job.Webhooks, "hang", &storepb.Job{})
		}
		synctest.Wait()
		r.Cancel(1)
		r.after(0, job.Webhooks, r.start(job.Webhooks, "", &storepb.Job{}))
		r.after(time.Minute, job.Webhooks)
		if p := r.pools[job.Webhooks]; len(r.attempts) != limits.WebhookWorkers+1 || p.free != limits.WebhookWorkers || len(p.destinations) > 0 {
			t.Errorf("%d jobs were attempted, and the pool is %+v", len(r.attempts), p)
		}
	})
}

// Turning a feature off must not keep its jobs for ever.
func TestJobsWithoutAHandlerExpire(t *testing.T) {
	run(t, func(r *rig) {
		r.Handle(job.Webhooks, nil)
		n := r.start(job.Webhooks, "", &storepb.Job{})
		r.after(time.Hour-time.Second, job.Webhooks)
		r.after(time.Second, job.Webhooks, n)
	})
}

// The event of a removed message must neither be posted nor hold up its key.
func TestWithdrawnJobsAreSkipped(t *testing.T) {
	run(t, func(r *rig) {
		for _, body := range []string{"fail", "fail", ""} {
			r.start(job.Webhooks, body, &storepb.Job{Key: "a"})
		}
		r.after(0, job.Webhooks)
		r.Withdraw(job.Ref{Shard: 1, Queue: job.Webhooks, Number: 2})
		r.Withdraw(job.Ref{Shard: 1, Queue: job.Webhooks, Number: 1})
		r.after(time.Millisecond, job.Webhooks, 1, 2, 3)
	})
}
