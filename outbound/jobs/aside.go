package jobs

import (
	"cmp"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// This file sets aside a job that its destination keeps refusing, so that the jobs behind it go on.
// That gives up its place in their order, which must not happen to every job of a destination that
// is down or misconfigured. The proof of the difference is that other jobs succeed meanwhile.

const (
	// maxGuesses is how many jobs may be set aside without that proof, until a job succeeds.
	// There can be no proof while every other job waits behind the refused one.
	maxGuesses = 8
	// patience is the number of refusals, about two minutes' worth, before a guess for a short line.
	patience = 8
)

// refusalsFor is how many refusals in a row set a job aside.
func refusalsFor(b job.Blame) int {
	return [...]int{job.BlameUnlikely: 10, job.BlamePossible: 5, job.BlameLikely: 3, job.BlameCertain: 3}[b]
}

// refusals are the failures in a row of one job that had the same blame.
type refusals struct {
	blame     job.Blame
	count     int
	successes uint64 // of the pool, at the first
}

// judge records an attempt, and reports whether its job is to be set aside. successes is the
// pool's count when the attempt began.
func (p *pool) judge(t *task, result job.Result, successes uint64) bool {
	if result.Outcome == job.Done {
		p.successes, p.guesses = p.successes+1, 0
	}
	if result.Outcome != job.Retry {
		return false
	}
	r := &t.refusals
	if r.blame != result.Blame {
		*r = refusals{blame: result.Blame, successes: p.successes}
	}
	r.count++
	switch {
	case t.GetSetAside() != 0:
		return true
	case r.blame == job.BlameNone || r.count < refusalsFor(r.blame):
		return false
	case r.blame == job.BlameCertain:
		if t.next != nil {
			t.next.refusals = *r // a run of such jobs takes one attempt each
		}
		return true
	case successes > r.successes:
		return true
	case r.blame == job.BlameUnlikely || p.guesses == maxGuesses || r.count < patience && !t.crowds():
		return false
	}
	p.guesses++
	return true
}

// crowds reports whether a job and those behind it take half of their shard's window.
func (t *task) crowds() bool {
	jobs, size := 0, 0
	for ; t != nil; t = t.next {
		jobs, size = jobs+1, size+len(t.GetBody())
	}
	return 2*jobs >= limits.WebhookWindow || 2*size >= limits.WebhookWindowSize
}

// setsAside judges an attempt, and reports whether it has set the job aside.
func (r *Runner) setsAside(t *task, result job.Result, successes uint64) bool {
	r.mu.Lock()
	aside := r.pools[t.Queue].judge(t, result, successes)
	if aside {
		t.term.aside[t.Ref] = r.failedRow(t, result)
	}
	r.mu.Unlock()
	if aside && t.Queue != job.Failed {
		r.reports[t.Queue].log.Warn("the receiver refused an event; moving it to the retry queue; see `rookery ctl webhooks failed`", "event", job.EventPrefix+t.ID(), "err", result.Err)
	}
	return aside
}

// failedRow is a job's row for the queue Failed. A job that fails there goes to the end of that
// queue, so each gets its turn.
func (r *Runner) failedRow(t *task, result job.Result) *storepb.Job {
	now, row := r.cfg.Now(), proto.CloneOf(t.Job.Job)
	row.Id, row.SetAside, row.Error = t.ID(), cmp.Or(row.GetSetAside(), now), strings.ToValidUTF8(fmt.Sprintf("%.200v", result.Err), "?")
	wait := min(max(between(row.GetSetAside(), now), limits.JobBackoffMax, result.After), limits.FailedBackoffMax)
	if row.NotBefore = now + uint64(wait.Milliseconds()); now < row.GetExpires() {
		row.NotBefore = min(row.GetNotBefore(), row.GetExpires())
	}
	return row
}

// SetAside returns, once, the row that a finished job gets in the queue Failed, or nil.
func (r *Runner) SetAside(ref job.Ref) (row *storepb.Job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if tm := r.terms[ref.Shard]; tm != nil {
		row = tm.aside[ref]
		delete(tm.aside, ref)
		delete(tm.withdrawn, ref)
	}
	return row
}

// Withdraw begins no further attempt at a job. The job may still be reported as finished.
func (r *Runner) Withdraw(ref job.Ref) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if tm := r.terms[ref.Shard]; tm != nil {
		tm.withdrawn[ref] = true
		for t, timer := range tm.waiting {
			switch {
			case t.Ref != ref || !timer.Stop():
			case ref.Queue == job.Failed:
				delete(tm.waiting, t)
				delete(tm.withdrawn, ref)
			default:
				timer.Reset(0) // the next job of its key waits for it
			}
		}
	}
}
