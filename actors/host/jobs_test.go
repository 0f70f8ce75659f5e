package host

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/directory"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// manualRunner holds the jobs that were started, until the test finishes them.
type manualRunner struct {
	open       []job.Job
	finished   []job.Job
	overflowed int
	expired    int
	aside      map[job.Ref]*storepb.Job
}

func (m *manualRunner) Start(j job.Job)      { m.open = append(m.open, j) }
func (m *manualRunner) Overflowed(job.Queue) { m.overflowed++ }
func (m *manualRunner) Expired(job.Queue)    { m.expired++ }

func (m *manualRunner) SetAside(ref job.Ref) *storepb.Job { return m.aside[ref] }

func (m *manualRunner) Withdraw(ref job.Ref) {
	m.open = slices.DeleteFunc(m.open, func(j job.Job) bool { return j.Ref == ref })
}

func (m *manualRunner) Cancel(shard uint32) {
	ofShard := func(j job.Job) bool { return j.Shard == shard }
	m.open, m.finished = slices.DeleteFunc(m.open, ofShard), slices.DeleteFunc(m.finished, ofShard)
}

func (m *manualRunner) Finished(shard uint32, queue job.Queue, most int) (numbers []uint64) {
	m.finished = slices.DeleteFunc(m.finished, func(j job.Job) bool {
		take := j.Shard == shard && j.Queue == queue && len(numbers) < most
		if take {
			numbers = append(numbers, j.Number)
		}
		return take
	})
	return numbers
}

// finish ends the open jobs whose body is not among keep, and returns their bodies.
func (m *manualRunner) finish(keep ...string) (bodies []string) {
	m.open = slices.DeleteFunc(m.open, func(j job.Job) bool {
		done := !slices.Contains(keep, string(j.GetBody()))
		if done {
			m.finished, bodies = append(m.finished, j), append(bodies, string(j.GetBody()))
		}
		return done
	})
	return bodies
}

func (m *manualRunner) ids() (ids []string) {
	for _, j := range m.open {
		ids = append(ids, j.ID())
	}
	return ids
}

// enqueuer is a core that performs the effect in its input.
type enqueuer struct{ counter }

type enqueueInput struct{ actor.Enqueue }

func (enqueueInput) Traits() nodepb.Traits { return nodepb.Traits{} }

func (*enqueuer) Step(_ actor.Context, in actor.Input) (out actor.Output) {
	if m, ok := in.(enqueueInput); ok {
		out.Effects = append(out.Effects, m.Enqueue)
	}
	return out
}

type jobWorld struct {
	*chat
	runner *manualRunner
}

func newJobWorld(t *testing.T, capacity int) jobWorld {
	w := jobWorld{&chat{world: newWorld(t), term: 1}, &manualRunner{}}
	w.load = func(string, actor.Rows, []actor.Attachment) (actor.Core, error) { return &enqueuer{}, nil }
	w.adjust = func(cfg *Config) {
		cfg.Jobs, cfg.WebhookQueue, cfg.Kinds = w.runner, capacity, append(cfg.Kinds, directory.Kind())
	}
	for _, r := range w.each() {
		w.adjust(&r.cfg)
		r.log = w.log()
		r.store.strict = func(key []byte) { t.Errorf("the key %q was used twice", key) }
	}
	w.lead(1)
	return w
}

func (w jobWorld) enqueue(queue job.Queue, body string) {
	w.tell("alice", enqueueInput{actor.Enqueue{Queue: queue, Job: &storepb.Job{Body: []byte(body)}}})
}

func (w jobWorld) expectFinished(want ...string) {
	w.t.Helper()
	if got := w.runner.finish(); !slices.Equal(got, want) {
		w.t.Fatalf("the runner has %q, want %q", got, want)
	}
}

// A job must not run for a cause that may yet be lost, and must run for one that is durable.
func TestJobsRunOnceDurable(t *testing.T) {
	w := newJobWorld(t, limits.WebhookQueue)
	w.enqueue(job.Webhooks, "dropped")
	w.expectFinished()
	w.shards[1].drop()
	w.rest()
	w.expectFinished()

	w.enqueue(job.Webhooks, "a")
	w.enqueue(job.Push, "b")
	w.settle()
	before := w.runner.ids()
	w.crash(1)
	w.rest()
	if after := w.runner.ids(); len(before) != 2 || before[0] == before[1] || !slices.Equal(after, before) {
		t.Errorf("ids before the crash %q, after it %q", before, after)
	}
	w.expectFinished("a", "b")
	w.rest()
	w.crash(1)
	w.rest()
	w.expectFinished()
	if n := w.stored(1, "", mailbox.Job); n != 0 {
		t.Errorf("%d rows are left", n)
	}
}

// Memory holds one window of a backlog. A job that never ends delays no later one.
func TestBacklogStaysInTheStore(t *testing.T) {
	w := newJobWorld(t, limits.WebhookQueue)
	var want, got []string
	for i := range 3 * limits.WebhookWindow {
		want = append(want, strconv.Itoa(i))
		w.enqueue(job.Webhooks, want[i])
	}
	w.rest()
	w.enqueue(job.Push, "push")
	w.rest()
	if n := len(w.runner.open); n != limits.WebhookWindow+1 {
		t.Fatalf("%d jobs were started", n)
	}
	for round := range 5 {
		got = append(got, w.runner.finish("0", "push")...)
		w.rest()
		if round == 1 {
			w.crash(1)
			w.rest()
		}
	}
	if !slices.Equal(got, want[1:]) {
		t.Errorf("finished %v", got)
	}
	w.expectFinished("0", "push")
	w.rest()
	for _, q := range w.shards[1].jobs {
		if q.jobs+q.size+q.held != 0 {
			t.Errorf("the empty %v queue counts %d jobs, %d bytes, %d in memory", q.id, q.jobs, q.size, q.held)
		}
	}
}

// A full queue of webhooks drops only best-effort jobs, also under a new leader. Such jobs may fill half of the queue.
func TestFullQueueDropsOnlyBestEffortJobs(t *testing.T) {
	w := newJobWorld(t, 4*limits.JobOverhead)
	for i := range 6 {
		w.enqueue(job.Webhooks, fmt.Sprint(i))
		if i == 1 {
			w.tell("alice", enqueueInput{actor.Enqueue{Job: &storepb.Job{}, BestEffort: true}})
		}
		w.settle()
		w.crash(1)
	}
	w.enqueue(job.Push, "push")
	w.rest()
	if w.runner.overflowed != 1 {
		t.Errorf("%d drops were counted", w.runner.overflowed)
	}
	w.expectFinished("0", "1", "2", "3", "4", "5", "push")
}

// Jobs that were set aside survive a crash. Each is retried or dropped once, in the window or beyond it.
func TestFailedJobsAreRetriedOrDropped(t *testing.T) {
	const jobs = limits.WebhookWindow + 3
	w := newJobWorld(t, limits.WebhookQueue)
	w.runner.aside = map[job.Ref]*storepb.Job{}
	for i := range uint64(jobs) {
		w.enqueue(job.Webhooks, "new")
		w.runner.aside[job.Ref{Shard: 1, Number: i + 1}] = &storepb.Job{Id: fmt.Sprint(i + 1), Body: []byte("aside")}
	}
	for range 2 {
		w.rest()
		w.runner.finish("aside")
	}
	w.rest()
	w.crash(1)
	w.rest()
	change := func(action nodepb.FailedJobs_Action, ids ...string) {
		for _, after := range []uint64{0, limits.JobsPerTick, 0, limits.JobsPerTick} { // the store still has the rows the second time
			w.tell(ident.DirectoryPrefix, &nodepb.Ask{Body: &nodepb.Ask_FailedJobs{FailedJobs: &nodepb.FailedJobs{Action: action, Ids: ids, After: after}}})
			w.shards[1].Tick()
		}
		w.rest()
	}
	retried := []string{"2", fmt.Sprint(jobs)}
	change(nodepb.FailedJobs_ACTION_RETRY, retried...)
	change(nodepb.FailedJobs_ACTION_DROP)
	if got := w.runner.ids(); !slices.Equal(got, retried) || w.stored(1, "", mailbox.Job) != 2 {
		t.Errorf("the runner has %v, and %d rows are left", got, w.stored(1, "", mailbox.Job))
	}
	if q := w.shards[1].jobs[job.Failed]; q.jobs+q.size+q.held != 0 || len(q.taken) != 0 {
		t.Errorf("the empty queue is %+v", q)
	}
}
