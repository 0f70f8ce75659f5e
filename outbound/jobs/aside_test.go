package jobs

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// One refused event must not stop the others, and an outage must not cost the events their order.
func TestSettingAside(t *testing.T) {
	for _, c := range []struct {
		name            string
		blame           job.Blame
		refused, behind int
		othersSucceed   bool
		wait            time.Duration
		want            int
	}{
		{"too large", job.BlameCertain, 100, 1, false, 5 * time.Second, 100},
		{"refused while others succeed", job.BlameLikely, 1, 1, true, 5 * time.Second, 1},
		{"an exception", job.BlamePossible, 1, 1, true, 20 * time.Second, 1},
		{"a crash", job.BlameUnlikely, 1, 1, true, 6 * time.Minute, 1},
		{"it fills the window", job.BlamePossible, 1, limits.WebhookWindow, false, 20 * time.Second, 1},
		{"a short outage", job.BlameLikely, 20, 0, false, time.Minute, 0},
		{"a wrong secret", job.BlameLikely, limits.WebhookWindow, 0, false, 50 * time.Minute, maxGuesses},
		{"down behind a proxy", job.BlameUnlikely, limits.WebhookWindow, 0, false, 50 * time.Minute, 0},
		{"throttled", job.BlameNone, 1, 0, true, 50 * time.Minute, 0},
	} {
		run(t, func(r *rig) {
			r.Handle(job.Webhooks, func(_ context.Context, j job.Job) job.Result {
				if j.Number <= uint64(c.refused) {
					return job.Result{Outcome: job.Retry, Blame: c.blame}
				}
				return job.Result{}
			})
			for range c.refused + c.behind {
				r.start(job.Webhooks, "", &storepb.Job{Key: "chat"})
			}
			want := c.want + c.behind
			if synctest.Wait(); c.othersSucceed {
				r.start(job.Webhooks, "", &storepb.Job{Key: "other"})
				want++
			}
			time.Sleep(c.wait)
			finished, aside := r.Finished(1, job.Webhooks, 1000), 0
			for _, number := range finished {
				if r.SetAside(job.Ref{Shard: 1, Number: number}).GetId() != "" {
					aside++
				}
			}
			if aside != c.want || len(finished) != want {
				r.t.Errorf("%s: %d set aside and %d finished, want %d and %d", c.name, aside, len(finished), c.want, want)
			}
		})
	}
}

// A job that was set aside is still tried, until the operator takes it.
func TestFailedJobsAreTriedAgain(t *testing.T) {
	run(t, func(r *rig) {
		r.Handle(job.Failed, r.handle)
		start := func(body string, after uint64) job.Ref {
			return job.Ref{Shard: 1, Queue: job.Failed, Number: r.start(job.Failed, body, &storepb.Job{Id: body, Key: "chat", SetAside: now(), NotBefore: now() + after})}
		}
		withdrawn, failing, fine := start("withdrawn", 1000), start("fail", 2000), start("fine", 3000)
		r.Withdraw(withdrawn)
		r.after(5*time.Second, job.Failed, failing.Number, fine.Number)
		if row := r.SetAside(failing); row.GetId() != "fail" || row.GetNotBefore() <= now() || r.SetAside(fine) != nil {
			r.t.Errorf("the failing job goes on as %v", row)
		}
	})
}
