package host

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/notices"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// queries carries out the effects that read rows. A query runs on the cache first, and again on a
// worker if that lacks a row. Its actor goes on meanwhile.
type queries struct {
	shard   *Shard
	running []*query // the queries on workers, oldest first
	lines   map[connActor]*line
}

type query struct {
	pending
	batch uint64

	// Set by the worker.
	msg     proto.Message
	outcome outcome
}

type connActor struct {
	conn  uint64
	actor string
}

// line keeps the order of an actor's messages to a session, behind one that a worker has yet to
// build. If it overflows it is dropped, and the session attaches again.
type line struct {
	messages []proto.Message // nil in the place of each unfinished query
	sent     int             // how many messages have left the line
}

func pendingQuery(id string, e actor.Effect, step *stepResult) pending {
	x := pending{actor: id, effect: e, wrote: len(step.out.Mutations) > 0}
	if step.traits.Refusal == nodepb.RefuseRequest {
		x.number = step.traits.Conn
	}
	return x
}

// refuse tells the REST request of a query that no answer will come.
func (x *pending) refuse(out *notices.List, f *nodepb.Fault) {
	switch asked := notices.AppendRequest(nil, x.actor, nodepb.Traits{Refusal: nodepb.RefuseRequest, Conn: x.number}); {
	case x.number == 0:
	case x.wrote:
		out.Unknown(asked)
	default:
		out.Refuse(asked, f)
	}
}

// send delivers a message, unless it must wait in a line.
func (q *queries) send(to connActor, msg proto.Message) {
	var l *line
	switch msg.(type) {
	case *nodepb.Sent, *nodepb.Refused, *nodepb.Answer: // these must not be dropped with a line
	default:
		l = q.lines[to]
	}
	switch {
	case l == nil:
		q.shard.cfg.Gateway.Deliver(to.conn, msg)
	case len(l.messages) < limits.BehindPage:
		l.messages = append(l.messages, msg)
	default:
		q.drop(to)
	}
}

func (q *queries) drop(to connActor) {
	delete(q.lines, to)
	q.shard.cfg.Metrics.dropBusy.Inc()
	q.shard.cfg.Gateway.Lost(to.conn, to.actor)
}

// answer carries out a ReadRows. While the Loader is busy, a REST request is refused, and a
// session may wait for one query of each actor.
func (q *queries) answer(x pending, e actor.ReadRows) {
	s, to := q.shard, connActor{e.Conn, x.actor}
	var msg proto.Message
	result := needsDisk
	if !e.OffLoop || s.cfg.Cache == nil {
		msg, result = q.try(x, e.Query)
	}
	switch {
	case result == queryFailed:
	case result == answered:
		q.send(to, msg)
	case e.Conn == 0 && x.number != 0 && s.cfg.Loader.Busy():
		var out notices.List
		x.refuse(&out, fault.New(fault.Unavailable, "", "too many requests are waiting for the disk; try again"))
		s.cfg.Metrics.dropBusy.Inc()
		out.Send(s.cfg.Gateway)
	case e.Conn == 0:
		q.start(x, e.Query, func(msg proto.Message) { q.send(to, msg) })
	case q.lines[to] != nil && s.cfg.Loader.Busy():
		q.drop(to)
	default:
		q.start(x, e.Query, q.reserve(to))
	}
}

// reserve takes the next place in a line, and returns the function that fills it.
func (q *queries) reserve(to connActor) func(proto.Message) {
	l := cmp.Or(q.lines[to], &line{})
	place := l.sent + len(l.messages)
	q.lines[to], l.messages = l, append(l.messages, nil)
	return func(msg proto.Message) {
		l.messages[place-l.sent] = msg
		for q.lines[to] == l && l.messages[0] != nil {
			next := fifo.Shift(&l.messages)
			if l.sent++; len(l.messages) == 0 {
				delete(q.lines, to)
			}
			q.shard.cfg.Gateway.Deliver(to.conn, next)
		}
	}
}

// post carries out a Post with a query. It is lost if it needs a busy Loader.
func (q *queries) post(id string, e actor.Post) {
	s := q.shard
	post := func(msg proto.Message) {
		if step, _ := msg.(*storepb.Step); step != nil {
			s.cfg.Router.Post(s.cfg.Shard, e.Shard, step)
		}
	}
	switch msg, result := q.try(pending{actor: id}, e.Query); {
	case result == queryFailed:
	case result == answered:
		post(msg)
	case s.cfg.Loader.Busy():
		s.cfg.Metrics.dropBusy.Inc()
	default:
		q.start(pending{actor: id}, e.Query, post)
	}
}

// tried is the result of a query on the loop.
type tried uint8

const (
	answered tried = iota
	needsDisk
	queryFailed
)

// try runs a query on the loop.
func (q *queries) try(x pending, what actor.Query) (proto.Message, tried) {
	s := q.shard
	defer s.stopwatch().charge(x.actor)
	switch msg, o := s.runQuery(s.memory(), x.actor, what); {
	case o.storeErr() != nil && s.cfg.Cache != nil:
		return nil, needsDisk
	case q.succeeded(&x, o):
		return msg, answered
	}
	return nil, queryFailed
}

// start runs a query on a worker. Its result is dropped if the term ends first.
func (q *queries) start(x pending, what actor.Query, then func(proto.Message)) {
	s, started := q.shard, &query{pending: x, batch: q.shard.batches.settled}
	q.running = append(q.running, started)
	s.cfg.Loader.Read(s.prefix, true, func(r Reader) { started.msg, started.outcome = s.runQuery(r, started.actor, what) }, func() {
		i := slices.Index(q.running, started)
		if i < 0 || s.failed != nil {
			return
		}
		q.running = slices.Delete(q.running, i, i+1)
		if q.succeeded(&started.pending, started.outcome) {
			then(started.msg)
		}
	})
}

func (s *Shard) runQuery(r Reader, id string, what actor.Query) (msg proto.Message, o outcome) {
	rows := s.rowsIn(r, id)
	o = s.call(id, rows, func() (err error) {
		msg, err = what.Run(rows)
		return err
	})
	return msg, o
}

// succeeded reports whether a query has succeeded. After a fault, it tells whoever waits for the result.
func (q *queries) succeeded(x *pending, o outcome) bool {
	s := q.shard
	if s.succeeded(x.actor, o) {
		return true
	}
	f := guard.AsFault(o.err)
	if f == nil {
		return false
	}

	var out notices.List
	if f.Panicked() {
		x.refuse(&out, internalError())
	} else {
		x.refuse(&out, fault.Quarantined(s.cfg.Kinds.Of(x.actor).Name))
	}
	if e, ok := x.effect.(actor.ReadRows); ok && e.Conn != 0 {
		delete(q.lines, connActor{e.Conn, x.actor})
		out.Lost(e.Conn, x.actor)
	}
	out.Send(s.cfg.Gateway)
	return false
}

// doneUpTo reports whether the queries of all batches up to a token have ended.
func (q *queries) doneUpTo(token uint64) bool {
	return len(q.running) == 0 || q.running[0].batch > token
}

// abandon answers the REST requests that still wait at the end of the term.
func (q *queries) abandon(out *notices.List) {
	for _, x := range q.running {
		x.refuse(out, fault.LeaderChanged())
	}
}
