package purge

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Worker carries out the jobs of the queue job.Purge. All fields must be set, and safe for any goroutine.
type Worker struct {
	Actors Actors
	// Shards returns the number of shards, and ShardOf an actor's shard, from 1.
	Shards  func() uint32
	ShardOf func(id string) uint32
	// DeleteUploads returns how many media ids it has deleted, also with a fault.
	DeleteUploads func(ctx context.Context, scope *storepb.PurgeScope) (int, *nodepb.Fault)
}

// run is one attempt at a job.
type run struct {
	Worker
	user   string
	number uint32
	// The position, as in storepb.Purge. It changes only while no chat is being purged.
	shard   uint32
	after   string
	done    bool
	skipped *skipped // nil until an actor is quarantined

	unsaved atomic.Uint64 // removals that the stored count lacks
}

// skipped is the first quarantined actor of a run. The run goes on with the others, but the stored
// position stays here, so that the next attempt returns to it.
type skipped struct {
	shard uint32
	after string
	cause *nodepb.Fault
}

// skipQuarantined returns the first fault that must end the run.
func (r *run) skipQuarantined(faults ...*nodepb.Fault) *nodepb.Fault {
	for _, f := range faults {
		if fault.UnlessQuarantined(f) != nil {
			return f
		}
		if f != nil && r.skipped == nil {
			r.skipped = &skipped{r.shard, r.after, f}
		}
	}
	return nil
}

// Handle is a job.Handler. The job's key is the user.
func (w Worker) Handle(ctx context.Context, j job.Job) job.Result {
	state, f := askState(ctx, w.Actors, j.GetKey(), &nodepb.PurgeRequest{})
	if f = unlessGone(f); f == nil && state.Running() {
		r := &run{Worker: w, user: j.GetKey(), number: state.GetRun(), shard: state.GetShard(), after: state.GetAfter()}
		f = r.finish(ctx, state.GetScope())
	}
	if f != nil {
		return job.Result{Outcome: job.Retry, Err: fmt.Errorf("purge %s: %s", j.GetKey(), f.GetMessage())}
	}
	return job.Result{}
}

func (r *run) finish(ctx context.Context, scope *storepb.PurgeScope) *nodepb.Fault {
	shards := r.Shards()
	if shards == 0 {
		return fault.New(fault.Unavailable, "", "this node is waiting to join its cluster")
	}
	if r.shard == 0 {
		n, f := r.DeleteUploads(ctx, scope)
		r.unsaved.Add(uint64(n))
		if r.skipQuarantined(f) != nil {
			_, _ = r.save(ctx) // only for the count
			return f
		}
		r.shard = 1
	}

	for r.shard <= shards {
		f := r.nextPart(ctx)
		if r.skipQuarantined(f) != nil {
			return f
		}
		if f != nil { // the shard's recipients cannot be listed
			r.shard, r.after = r.shard+1, ""
		}
	}

	r.done = r.skipped == nil
	_, f := r.save(ctx)
	if !r.done {
		return r.skipped.cause
	}
	return f
}

// nextPart purges the next recipients of the shard, and moves the position past them.
func (r *run) nextPart(ctx context.Context) *nodepb.Fault {
	directory := ident.DirectoryOf(r.shard, r.ShardOf)
	if r.after == "" {
		if f := r.dropEvents(ctx, directory); f != nil {
			return f
		}
	}

	m := &nodepb.ListRecipients{Author: r.user, After: r.after}
	answer, f := ask(ctx, r.Actors, &nodepb.Ask{User: directory, Body: &nodepb.Ask_ListRecipients{ListRecipients: m}})
	if f != nil {
		return f
	}
	list := answer.GetRecipients()
	purgeOne := func(recipient string) *nodepb.Fault { return r.purgeRecipient(ctx, recipient) }
	if f := r.skipQuarantined(inParallel(list.GetRecipients(), limits.PurgeChats, purgeOne)...); f != nil {
		return f
	}

	if r.after = list.GetNext(); r.after == "" {
		r.shard++
	}
	if r.after != "" || len(list.GetRecipients()) > 0 { // a short part without work is cheaper to repeat than to store
		_, f = r.save(ctx)
	}
	return f
}

// dropEvents deletes the webhook events with the author's messages that wait in a shard.
func (r *run) dropEvents(ctx context.Context, directory string) *nodepb.Fault {
	scope, f := r.scope(ctx)
	if f != nil {
		return f
	}
	for _, queue := range []job.Queue{job.Webhooks, job.Failed} { // in the direction in which events move
		for after, more := uint64(0), true; more; more = after != 0 {
			m := &nodepb.DropEvents{Queue: uint32(queue), After: after, Purge: scope}
			answer, f := ask(ctx, r.Actors, &nodepb.Ask{User: directory, Body: &nodepb.Ask_DropEvents{DropEvents: m}})
			if f != nil {
				return f
			}
			after = answer.GetFailedJobs().GetNext()
		}
	}
	return nil
}

// scope returns what the purge takes as of now, because the user may have been unbanned. It also keeps the
// stored count current.
func (r *run) scope(ctx context.Context) (*storepb.PurgeScope, *nodepb.Fault) {
	if r.unsaved.Load() >= limits.PurgeRemovals {
		return r.save(ctx)
	}
	return r.askScope(ctx, &nodepb.PurgeRequest{})
}

// save stores the position. A count whose outcome is unknown is not sent again, so the total is never too high.
func (r *run) save(ctx context.Context) (*storepb.PurgeScope, *nodepb.Fault) {
	progress := &storepb.Purge{Run: r.number, Shard: r.shard, After: r.after, Done: r.done, Removed: r.unsaved.Swap(0)}
	if r.skipped != nil {
		progress.Shard, progress.After = r.skipped.shard, r.skipped.after
	}
	return r.askScope(ctx, &nodepb.PurgeRequest{Progress: progress})
}

func (r *run) askScope(ctx context.Context, m *nodepb.PurgeRequest) (*storepb.PurgeScope, *nodepb.Fault) {
	state, f := askState(ctx, r.Actors, r.user, m)
	if f == nil && state.GetRun() != r.number {
		f = fault.New(fault.Unavailable, "", "a newer purge of this user has started")
	}
	return state.GetScope(), f
}

// inParallel calls do for each item, with so many calls at once, and returns their results.
func inParallel[T any](items []T, width int, do func(T) *nodepb.Fault) []*nodepb.Fault {
	faults, slots := make([]*nodepb.Fault, len(items)), make(chan struct{}, width)
	var running sync.WaitGroup
	for i, item := range items {
		slots <- struct{}{}
		running.Go(func() {
			faults[i] = do(item)
			<-slots
		})
	}
	running.Wait()
	return faults
}
