package host

import (
	"cmp"
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/actors/host/internal/notices"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// quarantine keeps the faults of the shard's actors, and answers for those that cannot run. It ends with the
// term, because the next leader meets the same faults. Only owed work (parked.go) and reprieves are stored.
type quarantine struct {
	shard   *Shard
	byActor map[string]*faultRecord
	records []*faultRecord // oldest first
}

// faultRecord is what the leader knows of an actor that has failed. Times are in milliseconds.
type faultRecord struct {
	author // its batch is the last one that the quarantine has written to for this actor
	phase  phase
	owed   owedWork

	// The actor's faults.
	cause  string
	at     uint64   // the time of the last one
	recent []uint64 // the times of those within restartWindow

	// Its current quarantine.
	since      uint64
	backoff    time.Duration // the time from the last fault to the next trial
	wasDeleted bool          // a deletion has ended, and the actor has passed no trial since
	empty      bool          // the actor has no rows or is deleted, so that it needs no reprieve
	followers  []uint64      // the gateways that wait for a channel
}

// phase is the state of an actor that has failed. In every phase but released the actor is quarantined.
//
//	released             lasting fault        -> awaitsTrial
//	released             owed work restored   -> awaitsTrial
//	awaitsTrial          backoff elapsed      -> *trial
//	*trial               owed work done       -> released
//	awaitsTrial, *trial  request to delete    -> *deletion
//	*deletion            rows deleted         -> *trial
//	*trial, *deletion    fault, or lost batch -> awaitsTrial
type phase interface{ isPhase() }

type (
	released    struct{} // the actor runs, and the record only remembers its faults
	awaitsTrial struct{}
)

func (released) isPhase()    {}
func (awaitsTrial) isPhase() {}
func (*trial) isPhase()      {}
func (*deletion) isPhase()   {}

func (r *faultRecord) quarantined() bool { return r.phase != released{} }

// Fault describes an actor's last fault. Times are in Unix milliseconds.
type Fault struct {
	Actor, Kind, Cause string
	At                 uint64
	Quarantined        bool
	// Since is the start of the quarantine, and RetryAt its next trial.
	Since, RetryAt uint64
	// Parked steps wait for the actor.
	Parked int
}

func (r *faultRecord) describe() Fault {
	f := Fault{Actor: r.id, Kind: r.kind.Name, Cause: r.cause, At: r.at, Parked: r.owed.steps()}
	if r.quarantined() {
		f.Quarantined, f.Since, f.RetryAt = true, r.since, r.at+millis.Of(r.backoff)
	}
	return f
}

// Quarantined returns the quarantined actors, sorted by id.
func (s *Shard) Quarantined() (list []Fault) {
	for _, r := range s.quarantine.records {
		if r.quarantined() {
			list = append(list, r.describe())
		}
	}
	slices.SortFunc(list, func(a, b Fault) int { return cmp.Compare(a.Actor, b.Actor) })
	return list
}

// LastFault returns an actor's last fault in this term. The shard remembers it for limits.FaultMemory.
func (s *Shard) LastFault(id string) (Fault, bool) {
	if r := s.quarantine.byActor[id]; r != nil && r.at != 0 {
		return r.describe(), true
	}
	return Fault{}, false
}

// of returns the record of an actor that is quarantined, or nil.
func (q *quarantine) of(id string) *faultRecord {
	if r := q.byActor[id]; r != nil && r.quarantined() {
		return r
	}
	return nil
}

// CountQuarantined returns the number of quarantined actors.
func (s *Shard) CountQuarantined() (n int) {
	for _, r := range s.quarantine.records {
		if r.quarantined() {
			n++
		}
	}
	return n
}

func (q *quarantine) recordOf(id string) *faultRecord {
	r := q.byActor[id]
	if r == nil {
		r = &faultRecord{author: author{id: id, kind: q.shard.cfg.Kinds.Of(id)}, phase: released{}}
		q.byActor[id], q.records = r, append(q.records, r)
	}
	return r
}

// note records a fault.
func (q *quarantine) note(id string, f *guard.Fault) *faultRecord {
	r, now := q.recordOf(id), q.shard.cfg.Now()
	r.cause, r.at = f.Cause, now
	if r.wasDeleted {
		r.cause = "it fails even after its deletion: " + f.Cause
	}
	r.recent = slices.DeleteFunc(r.recent, func(at uint64) bool { return millis.Elapsed(now, at, restartWindow) })
	r.recent = append(r.recent, now)
	return r
}

// begin quarantines an actor for the fault that was just noted. If the actor is in a trial, that trial has failed.
func (q *quarantine) begin(r *faultRecord, f *guard.Fault) {
	log := q.shard.log.With("actor", r.id, "kind", r.kind.Name, "cause", f.Cause)
	if firstInTerm := r.backoff == 0; firstInTerm || !r.quarantined() {
		log.Error("quarantined an actor", "stack", f.Stack)
	} else {
		log.Debug("a quarantined actor has failed again")
	}

	if !r.quarantined() {
		r.since = r.at
		q.checkEmpty(r)
	}
	if _, deletes := r.phase.(*deletion); !deletes { // a deletion does not need the actor to run
		r.phase = awaitsTrial{}
	}
	r.recent = nil
	r.backoff = min(max(2*r.backoff, limits.FirstTrial), limits.LongestTrial)
}

// end lets an actor take inputs again.
func (q *quarantine) end(r *faultRecord) {
	s, followers := q.shard, r.followers
	r.phase, r.wasDeleted, r.followers = released{}, false, nil
	s.log.Info("an actor was released from quarantine", "actor", r.id, "kind", r.kind.Name)

	s.rewatch(r.id, "")
	for _, conn := range followers {
		s.cfg.Gateway.Lost(conn, r.id)
	}
}

// take handles an input in place of the actor. Its sessions were told to attach again, so their other inputs need no answer.
func (q *quarantine) take(r *faultRecord, in actor.Input) {
	traits, refusal := in.Traits(), fault.Quarantined(r.kind.Name)
	switch m := in.(type) {
	case *nodepb.Ask:
		if _, deletes := r.phase.(*deletion); !deletes && asksDeletion(r.kind, m) {
			r.phase = &deletion{ask: m, batch: r.batch}
			return
		}
	case *nodepb.Watch:
		hidden := actor.AddWatch{Conn: traits.Conn, Watcher: m.GetOrigin().GetUser(), Again: m.GetAgain()}
		q.answer(r, traits, hidden, actor.ToConn{Conn: traits.Conn, Msg: &nodepb.Presence{User: r.id, Ref: m.GetRef()}})
	case *nodepb.Unwatch:
		q.answer(r, traits, actor.DropWatch{Conn: traits.Conn})
	case *nodepb.ReadChannel:
		q.answer(r, traits, actor.ToConn{Conn: traits.Conn, Msg: &nodepb.ChannelPage{Tag: m.GetTag(), Fault: refusal}})
	case *nodepb.FollowChannel:
		if !slices.Contains(r.followers, traits.Conn) && len(r.followers) < limits.NodeNumber {
			r.followers = append(r.followers, traits.Conn)
		}
	}

	for _, awaited := range notices.AppendRequest(nil, r.id, traits) {
		q.answer(r, traits, awaited.RefusedWith(refusal))
		q.shard.meterRefusal(r.id, in)
	}
}

// answer puts effects into the open batch, so that they follow those of the actor's last steps.
func (q *quarantine) answer(r *faultRecord, traits nodepb.Traits, effects ...actor.Effect) {
	b := q.shard.batches.openFor(patience.Awaited)
	for _, e := range effects {
		b.effects = append(b.effects, pending{actor: r.id, effect: e})
	}
	b.requests = notices.AppendRequest(b.requests, r.id, traits)
}

// tick begins the trials that are due, and continues trials and deletions.
func (q *quarantine) tick(now uint64) {
	s, begun := q.shard, 0
	for _, r := range q.records {
		if !s.Leading() || s.batches.open.halfFull() {
			break
		}
		q.updateReprieve(r)
		switch phase := r.phase.(type) {
		case *deletion:
			q.continueDeletion(r, phase)
		case *trial:
			q.continueTrial(r, phase)
		case awaitsTrial:
			if begun < limits.TrialsPerTick && millis.Elapsed(now, r.at, r.backoff) {
				begun++
				q.beginTrial(r)
			}
		}
	}
	q.forget(now)
}

// forget bounds the records. If it drops that of a quarantined actor, the actor's next input meets the fault again.
func (q *quarantine) forget(now uint64) {
	excess := len(q.records) - limits.FaultyActors
	q.records = slices.DeleteFunc(q.records, func(r *faultRecord) bool {
		outdated := !r.quarantined() && millis.Elapsed(now, r.at, limits.FaultMemory)
		if excess <= 0 && !outdated || q.needs(r) {
			return false
		}
		delete(q.byActor, r.id)
		excess--
		return true
	})
}

// needs reports whether a record holds more than the memory of a fault.
func (q *quarantine) needs(r *faultRecord) bool {
	switch r.phase.(type) {
	case *trial, *deletion:
		return true
	}
	stillActive := r.quarantined() && q.shard.actors.find(r.id) != nil
	hasStoredRows := r.owed.any() || r.owed.reprieve != nil
	awaitsCommit := r.batch > q.shard.batches.settled
	gatewaysWait := len(r.followers) > 0
	return stillActive || hasStoredRows || awaitsCommit || gatewaysWait
}

// abandon ends the trials and deletions, because their batches may be lost.
func (q *quarantine) abandon(out *notices.List) {
	for _, r := range q.records {
		if d, ok := r.phase.(*deletion); ok {
			out.Unknown(notices.AppendRequest(nil, r.id, d.ask.Traits()))
		}
		if r.quarantined() {
			r.phase = awaitsTrial{}
		}
	}
}
