package host

import (
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// This file deletes the webhook events that have expired, or whose message was deleted. The runner sees only
// the oldest events, so while a receiver is down the others would keep their content for weeks.
// One pass serves many deletions, because a search for each would read the whole queue each time.

const (
	pruneEvery    = 10 * time.Minute
	pruneErasures = 16 << 10 // that one pass holds in memory
)

// pruneStage is what a pass is doing. Events move from job.Webhooks to job.Failed, so the pass does too.
type pruneStage int

const (
	loadErasures pruneStage = iota
	pruneWaiting
	pruneSetAside
	deleteErasures
)

func (s pruneStage) queue() job.Queue {
	return [...]job.Queue{job.Erasures, job.Webhooks, job.Failed, job.Erasures}[s]
}

// pruning is the volatile state of the passes. A new leader begins again.
type pruning struct {
	since uint64     // when the wait for the next pass began, or 0
	pass  *prunePass // nil between passes
}

type prunePass struct {
	stage       pruneStage
	after, upTo uint64 // the jobs that the stage has yet to read
	reading     bool
	erased      map[erasure]uint64 // the time of each
	loaded      uint64             // the number of the last job in erased
}

// erasure is the key and the body of a job of actor.EraseEvents.
type erasure struct{ key, id string }

func (p *pruning) reading() bool { return p.pass != nil && p.pass.reading }

// prune reads the next page of a pass, and reports whether a pass is under way.
func (qs *jobQueues) prune(s *Shard) bool {
	state, now := &qs[job.Erasures].pruning, s.cfg.Now()
	if state.pass == nil {
		if state.since == 0 || qs[job.Webhooks].jobs+qs[job.Failed].jobs+qs[job.Erasures].jobs == 0 {
			state.since = now
		}
		if !millis.Elapsed(now, state.since, pruneEvery) {
			return false
		}
		state.pass = &prunePass{erased: map[erasure]uint64{}}
		state.pass.begin(qs, loadErasures)
	}

	p := state.pass
	q := &qs[p.stage.queue()]
	if p.stage == pruneSetAside {
		p.upTo = q.last // an event that fails again moves to the end
	}
	switch {
	case p.reading || len(q.taken) > 0 || s.batches.open.halfFull(): // the last page is not done, or clients need the batch
	case p.after < p.upTo && (p.stage != loadErasures || len(p.erased) < pruneErasures):
		p.readPage(s, q)
	case p.stage < deleteErasures:
		p.begin(qs, p.stage+1)
	case len(p.erased) >= pruneErasures:
		state.pass = nil // the next pass is due at once
	default:
		*state = pruning{}
	}
	return true
}

func (p *prunePass) begin(qs *jobQueues, stage pruneStage) {
	q := &qs[stage.queue()]
	p.stage, p.after, p.upTo = stage, q.stored.GetDeleted(), q.last
	if stage == deleteErasures {
		p.upTo = p.loaded
	}
}

func (p *prunePass) readPage(s *Shard, q *jobQueue) {
	span := &jobSpan{q.id, p.after, min(p.upTo, q.committed), limits.JobsPerTick, limits.WebhookWindowSize}
	p.reading = true
	fetch(s, span.read, func(page jobPage) {
		if s.jobs[job.Erasures].pruning.pass != p {
			return // a batch was lost meanwhile, or an event was retried
		}
		if p.reading = false; s.batches.open.halfFull() {
			return // the page is read again
		}
		for _, j := range page.jobs {
			p.visit(s, q, j)
		}
		p.after = page.upTo
	})
}

func (p *prunePass) visit(s *Shard, q *jobQueue, j job.Job) {
	take := func() bool { return q.take(s.batches.openFor(patience.Lazy), j.Number, j.Job) }
	switch {
	case p.stage == loadErasures:
		p.erased[erasure{j.GetKey(), string(j.GetBody())}], p.loaded = j.GetCreated(), j.Number
	case p.stage == deleteErasures:
		take()
		q.started = j.Number
	case p.erases(j.Job):
		take()
	case eventEnd(&s.cfg, j.Job) <= s.cfg.Expiry():
		if take() {
			s.cfg.Jobs.Expired(q.id)
		}
	}
}

// erases reports whether an event holds a deleted message, an edit of one, or a message for a deleted account or channel.
func (p *prunePass) erases(j *storepb.Job) bool {
	var e storepb.WebhookEvent
	if len(p.erased) == 0 || e.UnmarshalVT(j.GetBody()) != nil || e.GetMessage() == nil {
		return false
	}
	to, m := e.GetUser()+e.GetGroup(), e.GetMessage()
	deleted := p.erased[erasure{actor.DirectionKey(m.GetFrom(), to), string(dedup.Subject(m))}]
	return j.GetCreated() <= max(deleted, p.erased[erasure{key: to}])
}

// eventEnd returns when an event expires. While webhooks are off that is sooner, because
// a receiver that is set up weeks later must not get old messages.
func eventEnd(cfg *Config, j *storepb.Job) uint64 {
	if cfg.Webhooks == nil {
		return min(j.GetExpires(), j.GetCreated()+millis.Of(limits.JobLife))
	}
	return j.GetExpires()
}
