package host

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/actors/host/internal/notices"
	"github.com/rookery-im/rookery/actors/host/internal/presence"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Shard hosts the actors of one shard on this node. Only the loop may call it.
type Shard struct {
	// Immutable after Bind.
	cfg      Config
	log      *slog.Logger
	engine   engine
	raft     Raft
	expander *mailbox.Expander
	prefix   []byte // of its rows

	// State of the replica.
	failed    error // the store is damaged; the shard does nothing more
	term      uint64
	leading   bool
	postponed uint64 // the term that waits for Config.MayLead, or 0
	epoch     uint64 // changes when a term begins or ends, and voids the reads under way
	era       actor.Era

	// Parts whose state ends with the term.
	sessions   uint32 // the number of sessions that have begun in this term
	actors     actorTable
	acks       deferredAcks
	relay      relay
	presence   *presence.Table
	sweeper    sweeper
	evictor    evictor
	detaches   detaches
	batches    batcher
	broadcasts broadcasts
	resumes    resumeList
	jobs       jobQueues
	queries    queries
	quarantine quarantine
	roll       rollCall
	redirects  redirects

	reported reported
	checked  uint64 // when Tick last did its less urgent work
}

// New returns a shard that does not lead yet. The caller must call Bind next.
func New(cfg Config) (*Shard, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	s := &Shard{cfg: cfg, log: cfg.Log.With("shard", cfg.Shard), expander: mailbox.NewExpander(cfg.Space), prefix: cfg.Space.Prefix()}
	s.actors.shard, s.batches.shard = s, s
	s.batches.open = s.batches.fresh(1)
	s.reset()
	if err := cfg.System.add(s); err != nil {
		return nil, err
	}
	return s, nil
}

// Bind connects the shard to the Raft group whose state machine it is.
func (s *Shard) Bind(r Raft) { s.raft = r }

// reset discards everything that ends with the term.
func (s *Shard) reset() {
	if s.cfg.Cache != nil {
		s.cfg.Cache.Forget(s.prefix)
	}
	s.sessions, s.epoch = 0, s.epoch+1
	s.queries = queries{shard: s, lines: map[connActor]*line{}}
	s.quarantine = quarantine{shard: s, byActor: map[string]*faultRecord{}}
	s.actors.reset()
	s.acks.shard, s.acks.queue = s, nil
	s.relay = newRelay(s)
	s.presence = presence.New()
	s.broadcasts, s.resumes = broadcasts{shard: s}, resumeList{batches: &s.batches, row: &s.cfg.System.own.row}
	s.sweeper, s.evictor = sweeper{shard: s}, evictor{shard: s}
	s.detaches = detaches{shard: s}
	s.jobs.reset(&s.cfg)
	s.roll = rollCall{shard: s}
	s.redirects = redirects{}
}

// Leading reports whether Tell takes inputs.
func (s *Shard) Leading() bool { return s.leading && s.failed == nil }

// Number returns Config.Shard.
func (s *Shard) Number() uint32 { return s.cfg.Shard }

// Term is the Raft term in which the actors run. It is valid while Leading.
func (s *Shard) Term() uint64 { return s.term }

// Tell gives an actor an input. The step runs before Tell returns, unless the
// actor needs the disk, is in a step already, or waits for a restart. An error means
// that the input was not taken and changed nothing.
func (s *Shard) Tell(id string, in actor.Input) error {
	err := s.tell(id, in)
	if errors.Is(err, ErrBusy) {
		s.meterRefusal(id, in)
	}
	return err
}

func (s *Shard) tell(id string, in actor.Input) error {
	if err := s.admit(in); err != nil {
		return err
	}
	if !validID(id) {
		return s.tellShard(in)
	}
	if m, ok := in.(proto.Message); ok && !in.Traits().Immutable {
		in = proto.Clone(m).(actor.Input) // the sender may change it while it waits, or while a worker has it
	}
	return s.engine.send(id, in)
}

// tellShard takes an input that names no actor.
func (s *Shard) tellShard(in actor.Input) error {
	page, ok := in.(*nodepb.Roll)
	if !ok {
		return ErrID
	}
	s.roll.take(page)
	return nil
}

func validID(id string) bool { return id != "" && len(id) <= limits.UserID }

// admit returns the reason why the shard cannot take an input now, or nil.
func (s *Shard) admit(in actor.Input) error {
	switch {
	case s.failed != nil:
		return fmt.Errorf("%w: %w", ErrFailed, s.failed)
	case !s.leading:
		return ErrNotLeading
	case s.batches.open.full() && !in.Traits().Essential:
		s.cfg.Metrics.dropBusy.Inc()
		return ErrBusy
	}
	return nil
}

// Apply writes the rows of a committed batch. It reads no rows, so a replay over
// rows that are partly ahead ends in the same state.
func (s *Shard) Apply(index, term uint64, data []byte) error {
	b, err := s.readBatch(term, data)
	if err != nil {
		return fmt.Errorf("host: shard %d: read entry %d: %w", s.cfg.Shard, index, err)
	}
	if b.Term != term {
		s.cfg.Metrics.dropTerm.Inc()
		s.log.Warn("skipped a batch that was built in another term", "index", index, "term", term, "batch", b.Term)
		return nil
	}
	for m := range b.Mutations() {
		s.expander.Expand(m, s.cfg.Store)
	}
	return nil
}

// readBatch checks a committed batch, unless it is the one in flight, whose
// mutations were checked when they were added.
func (s *Shard) readBatch(term uint64, data []byte) (mailbox.Batch, error) {
	if b := s.batches.flight; b != nil && s.leading && term == s.term && len(data) > 0 && bytes.Equal(data, b.data) {
		return mailbox.OwnBatch(term, data), nil
	}
	return mailbox.ReadBatch(data)
}

// Lead begins a term in which this node runs the actors. The shard is Leading once it has read its
// own rows, and then calls Config.OnLead.
func (s *Shard) Lead(term uint64) {
	if s.leading {
		s.Follow()
	}
	if s.failed != nil {
		return
	}
	if s.cfg.MayLead != nil && !s.cfg.MayLead() {
		s.postponed = term
		return
	}
	s.postponed = 0
	s.reset()
	fetch(s, s.readState, func(stored storedState) {
		s.term, s.era, s.relay, s.leading = term, stored.era, stored.relay, true
		s.quarantine.restore(stored)
		s.broadcasts.add(s.resumes.restore(stored.resumes))
		s.jobs.restore(&s.cfg, stored.jobs)
		s.log.Debug("leading", "term", term)
		s.relay.repeat(s.cfg.Now())
		s.roll.begin()
		s.cfg.OnLead(s.cfg.Shard)
		s.roll.advance()
	})
}

// storedState is what a new leader needs of the shard's own rows.
type storedState struct {
	era       actor.Era
	relay     relay
	resumes   []string
	jobs      jobCounters
	owing     []ActorRow[storepb.QuarantineRow]
	reprieves []ActorRow[storepb.ReprieveRow]
}

func (s *Shard) readState(rows *actorrows.Rows) (storedState, error) {
	stored := storedState{relay: newRelay(s)}
	var errs [6]error
	stored.era, errs[0] = ReadEra(rows)
	errs[1] = stored.relay.restore(rows)
	stored.resumes, errs[2] = readResumes(rows)
	stored.jobs, errs[3] = readJobCounters(rows)
	stored.owing, errs[4] = ReadOwing(rows)
	stored.reprieves, errs[5] = readActorRows(rows, mailbox.Reprieve, (*storepb.ReprieveRow).UnmarshalVT)
	return stored, errors.Join(errs[:]...)
}

// Follow ends the term. The outcome of the batch in flight is unknown.
func (s *Shard) Follow() {
	s.postponed = 0
	if s.epoch++; !s.leading {
		return
	}
	s.leading = false
	flight, open := s.batches.abandon()
	var out notices.List
	s.queries.abandon(&out)
	s.quarantine.abandon(&out)
	if flight != nil {
		if flight.count > 0 {
			out.Unknown(flight.requests)
		} else {
			out.Refuse(flight.requests, fault.LeaderChanged())
		}
	}
	out.Refuse(open.requests, fault.LeaderChanged()) // never proposed
	s.actors.abandon(&out)
	s.reset()
	s.report()
	s.log.Info("no longer leading", "term", s.term)
	out.Send(s.cfg.Gateway)
	s.cfg.Gateway.Left(s.cfg.Shard)
}

// slowTick is the time between runs of Tick's less urgent work.
const slowTick = 100 * time.Millisecond

// Tick does a bounded amount of due work: deadlines, hibernation, jobs and repeats of
// unconfirmed steps. Call it every 10 to 100 ms. It reports whether it may have left work for the next call.
func (s *Shard) Tick() (behind bool) {
	s.actors.stopAbandoned(stopsPerTick)
	if s.postponed != 0 {
		s.Lead(s.postponed)
	}
	if !s.Leading() {
		return false
	}

	now := s.cfg.Now()
	s.actors.pruneWorking()
	s.actors.fireTimers(now)
	s.acks.applyOverdue(now)
	s.detaches.advance()
	s.evictor.advance()
	s.roll.advance()
	s.expireRedirects(now)
	s.relay.releaseAnswers(now)
	jobsBehind := s.jobs.tick(s)
	s.quarantine.tick(now)
	if millis.Elapsed(now, s.checked, slowTick) {
		s.checked = now
		s.cfg.System.buffers.Expire(now)
		s.relay.repeat(now)
		s.relay.trimOverdue(now)
		s.report()
	}

	queuesBehind := jobsBehind || s.actors.wheel.Behind() || s.roll.releasing() || s.redirects.due(now)
	return s.Leading() && (queuesBehind || s.evictor.ended != nil || s.CountQuarantined() > 0)
}

func (s *Shard) loaderBusy() bool { return s.cfg.Loader != nil && s.cfg.Loader.Busy() }

// fail stops the shard permanently.
func (s *Shard) fail(err error) {
	if s.failed == nil {
		s.failed = fmt.Errorf("host: shard %d: %w", s.cfg.Shard, err)
		s.log.Error("cannot read the store; stopping the shard", "err", s.failed)
		s.cfg.Fail(s.failed)
	}
}

// sessionsPerTerm leaves a sixteenth of a term's session numbers for the time until it has ended.
const sessionsPerTerm = 1<<32 - 1<<28

// NeedsNewTerm reports whether the term has nearly used up its session numbers. A later session must
// have a higher number, so the caller must then end the term.
func (s *Shard) NeedsNewTerm() bool { return s.sessions >= sessionsPerTerm }

// nextSession returns a number that the shard has never given.
func (s *Shard) nextSession() uint64 {
	s.sessions++
	return (uint64(s.era)+s.term)<<32 | uint64(s.sessions)
}

// report updates the node's gauges.
func (s *Shard) report() {
	t := &s.actors
	s.jobs.report(s.cfg.Metrics)
	s.cfg.Metrics.report(&s.reported, reported{
		live: t.active(), hibernated: t.records.Used - t.active(), bytes: t.records.Size(), outbox: s.relay.outbox.Depth(),
		quarantined: s.CountQuarantined(),
	})
}
