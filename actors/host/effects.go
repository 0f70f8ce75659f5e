package host

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/notices"
	"github.com/rookery-im/rookery/actors/host/internal/presence"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/invariant"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// This file holds a step's effects until its mutations are committed. collect adds both to the open batch.
// Shard.Committed calls release, which performs the effects.

// author is an actor as the batches know it.
type author struct {
	id    string
	kind  *actor.Kind
	batch uint64 // the token of the last batch that holds output of the actor
}

// stepResult is the output of a step, with its cause.
type stepResult struct {
	in     actor.Input
	traits nodepb.Traits
	out    actor.Output
	ack    *deferredAck // the ack that the step has applied, or nil
}

// collect adds the output of a step to the open batch. If any of it cannot be
// encoded, collect adds nothing and panics.
func (p *batcher) collect(by *author, step *stepResult) {
	s, b, out := p.shard, p.open, &step.out
	dataBefore, countBefore, effectsBefore := len(b.data), b.count, len(b.effects)
	if err := p.encode(by.id, step); err != nil {
		// For example a string that is not UTF-8, which the gateway should have refused.
		s.relay.takeBack(b.effects[effectsBefore:])
		b.data, b.count, b.effects = b.data[:dataBefore], countBefore, b.effects[:effectsBefore]
		invariant.Check(false, "host: output cannot be encoded: %v", err)
	}

	// From here on the step cannot be taken back.
	onlyAcceptsSend := b.count == countBefore+1 && len(out.Mutations) == 1 && out.Mutations[0].GetAccept() != nil
	if onlyAcceptsSend {
		b.coalesce(by, dataBefore)
	}
	s.meterStep(by.id, step, len(b.data)-dataBefore)
	b.events = append(b.events, out.Events...)
	if by.kind.Resumes && b.count > countBefore {
		s.resumes.add(by.id, false)
	}
	if out.Displaced > 0 {
		s.cfg.Metrics.displaced.Add(float64(out.Displaced))
	}
	atOnce := make([]actor.Effect, 0, 2)
	for _, e := range out.Effects {
		s.jobs.change(b, e)
		if immediate(e) {
			atOnce = append(atOnce, e)
		}
	}

	// The actor now depends on the batch, whose deadline must suit this step too.
	if wrote := b.count > countBefore; wrote || len(b.effects) > effectsBefore {
		by.batch = b.token
		b.requests = notices.AppendRequest(b.requests, by.id, step.traits)
		for _, x := range b.effects[effectsBefore:] {
			if e, ok := x.effect.(actor.Notify); ok {
				s.resumes.add(e.To, true)
			}
		}
		p.openFor(urgencyOf(step, b.effects[effectsBefore:], wrote))
	}

	// These come last: a gateway may react with another input, whose step reuses the memory of out.
	for _, e := range atOnce {
		p.perform(&pending{actor: by.id, effect: e})
	}
}

// encode adds to the open batch those parts of a step that can be taken back.
func (p *batcher) encode(id string, step *stepResult) error {
	b := p.open
	for _, m := range step.out.Mutations {
		if err := b.add(m); err != nil {
			return err
		}
	}
	for _, e := range step.out.Effects {
		switch m := e.(type) {
		case actor.Relay:
			if step.ack.durable(m.Step) {
				continue
			}
			if err := p.shard.relay.enqueue(b, id, m); err != nil {
				return err
			}
		case actor.Enqueue, actor.TakeFailed, actor.DropJob: // a job cannot be taken back, so collect adds it later
		case actor.ReadRows:
			b.effects = append(b.effects, pendingQuery(id, e, step))
		default:
			if !immediate(e) {
				b.effects = append(b.effects, pending{actor: id, effect: e})
			}
		}
	}
	return nil
}

// immediate reports whether an effect does not wait for its batch.
func immediate(e actor.Effect) bool {
	switch e := e.(type) {
	case actor.Ephemeral, actor.Hint, actor.Hold, actor.BeginRedirect, actor.EndRedirect:
		return true
	case actor.Broadcast:
		return tentative(e.Input)
	}
	return false
}

// release carries out the effects of a durable batch, in the order of the steps.
func (p *batcher) release(b *batch) {
	s := p.shard
	s.cfg.Tracer.Note(b.events...)
	for i := range b.effects {
		p.perform(&b.effects[i])
		if s.failed != nil {
			return
		}
	}

	// Confirm to other shards the updates that the batch has made durable.
	s.relay.outbox.Deleted(b.trims)
	for _, r := range b.early {
		s.cfg.Router.ConfirmEarly(r.src, s.cfg.Shard, r.step)
	}
	for _, m := range b.marks {
		s.relay.inbox.Pair(m.src).Committed = m.number
		s.cfg.Router.Confirm(m.src, s.cfg.Shard, m.number)
	}
}

func (p *batcher) perform(x *pending) {
	s := p.shard
	switch e := x.effect.(type) {
	case actor.ToConn:
		s.queries.send(connActor{e.Conn, x.actor}, e.Msg)
	case actor.ReadRows:
		s.queries.answer(*x, e)
	case actor.Post:
		if e.Step == nil {
			s.queries.post(x.actor, e)
		} else {
			s.cfg.Router.Post(s.cfg.Shard, e.Shard, e.Step)
		}
	case actor.Ephemeral:
		s.cfg.Gateway.Deliver(e.Conn, e.Msg)
	case actor.Hint:
		s.cfg.Router.Post(s.cfg.Shard, e.Shard, e.Step)
	case actor.Hold:
		s.roll.hold(x.actor, e.Input)
	case actor.BeginRedirect:
		s.redirects.begin(x.actor, e.Device, s.cfg.Now())
	case actor.EndRedirect:
		s.redirects.end(x.actor, e.Device)
	case actor.Notify:
		_ = s.Tell(e.To, e.Input) // if it is refused, the resume list has the actor
	case actor.Broadcast:
		s.broadcasts.add(broadcast{to: e.To, input: e.Input, wake: e.Activate})
	case actor.Relay:
		if s.relay.outbox.Commit(x.to, x.number, e.Step, s.cfg.Now()) {
			s.cfg.Router.Relay(s.cfg.Shard, x.to, x.number, e.Step)
		}
	case actor.Enqueue:
		s.jobs[e.Queue].commit(x.number, e.Job)
	case actor.PresenceChanged:
		s.announce(x.actor, e.Online, e.LastSeen)
	case actor.AddWatch:
		if e.Again && !s.presence.Watches(x.actor, e.Conn) {
			return
		}
		if !s.presence.Add(x.actor, presence.Watcher{Conn: e.Conn, User: e.Watcher, Shown: e.Shown}, limits.Watchers) {
			s.cfg.Metrics.dropWatch.Inc()
		}
	case actor.DropWatch:
		s.presence.Drop(x.actor, func(conn uint64) bool { return conn == e.Conn })
	case actor.Rewatch:
		s.rewatch(x.actor, e.User)
	case actor.AnswerOnceRelayed:
		s.relay.holdAnswer(e.Answer)
	default:
		invariant.Check(false, "host: effect of type %T", e)
	}
}

// lose handles the effects of a dropped batch: each session that would have had
// one must attach again. Answers are left out, since their requests are refused.
func (p *batcher) lose(effects []pending, out *notices.List) {
	for i, x := range effects {
		switch e := x.effect.(type) {
		case actor.ToConn:
			switch e.Msg.(type) {
			case *nodepb.Sent, *nodepb.Refused, *nodepb.Answer:
			default:
				out.Lost(e.Conn, x.actor)
			}
		case actor.ReadRows:
			if e.Conn != 0 {
				out.Lost(e.Conn, x.actor)
			}
		case actor.AddWatch:
			out.Lost(e.Conn, x.actor)
		case actor.DropWatch:
			p.perform(&effects[i]) // no session would repeat it
		}
	}
}

// announce sends an actor's presence to its watchers.
func (s *Shard) announce(id string, online bool, lastSeen uint64) {
	for _, w := range s.presence.Shown(id) {
		s.cfg.Gateway.Deliver(w.Conn, &nodepb.Presence{User: id, To: w.User, Online: online, LastSeen: lastSeen})
	}
}

// rewatch asks the actor again what its watchers may see. They see nothing until it has answered.
func (s *Shard) rewatch(id, user string) {
	for _, w := range s.presence.Hide(id, user) {
		again := &nodepb.Watch{Origin: &nodepb.Origin{Conn: w.Conn, User: w.User}, Again: true}
		if err := s.Tell(id, again); err != nil {
			s.cfg.Metrics.dropWatch.Inc()
		}
	}
}
