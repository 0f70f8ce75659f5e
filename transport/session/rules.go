package session

import (
	"context"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/moderation/rules"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// ruleQueue holds sends, typing, signals and watches while the operator's rules are checked. Those for one
// peer keep their order, and nothing else waits for them. When it is full, it refuses with unavailable.
type ruleQueue struct {
	part
	checker  *rules.Checker
	waiting  map[rules.Pair][]ruleCheck // the first of each is being checked
	byConn   map[uint64]int
	count    int
	verdicts chan ruleVerdict // has space for every check, so that no goroutine outlasts limits.RuleTimeout
}

type ruleCheck struct {
	conn   uint64
	action rules.Action
	done   func(rules.Result)
}

// ruleVerdict decides the first n checks of a pair.
type ruleVerdict struct {
	pair   rules.Pair
	n      int
	result rules.Result
}

// UseRules makes sessions subject to the operator's rules. post is as for UseHook.
func (g *Gateway) UseRules(k *rules.Checker, post func(func()) bool) {
	g.rules.checker = k
	g.reviews.open(g, post)
	g.rules.waiting, g.rules.byConn = map[rules.Pair][]ruleCheck{}, map[uint64]int{}
	g.rules.verdicts = make(chan ruleVerdict, limits.RuleChecks)
}

func (s *session) pair(peer string) rules.Pair {
	return rules.Pair{User: s.user, Generation: s.generation, Peer: peer}
}

// refuseOutdated returns the refusal of a send or a signal, if the session's device is outdated. The refusal
// is retryable at first: an app that has just been updated connects and sends while it replaces its
// keys, and the user's actor then closes this session.
func (g *Gateway) refuseOutdated(s *session) *nodepb.Fault {
	if !s.outdated {
		return nil
	}
	f := g.rules.checker.RefuseOutdated()
	if left := limits.KeysUpdate - time.Duration(g.clock()-s.helloAt)*time.Microsecond; f != nil && left > 0 {
		f = fault.New(fault.Unavailable, "", "this device's keys are outdated; try again")
		f.RetryAfterMs = uint32(min(left, time.Second).Milliseconds()) + 1
	}
	return f
}

// forward passes typing or a signal to a peer if the rules allow it.
func (q *ruleQueue) forward(s *session, ref uint32, a rules.Action, peer string, in nodepb.Input) {
	if p := s.pair(peer); q.waiting[p] == nil && !q.checker.Applies(a, p) {
		q.tell(peer, in)
		return
	}
	conn := s.conn
	q.check(s, a, peer, func(result rules.Result) {
		if f := result.Refusal; f == nil {
			q.tell(peer, in) // even if the session has ended, since it may be the end of a call
		} else if s := q.g.table.find(conn); s != nil && s.state == attached {
			q.g.fault(s, ref, "", f)
		}
	})
}

// watch checks a queued watch, and queues it again. A user who may not be looked up appears as one who hides.
func (q *ruleQueue) watch(s *session, user string) {
	conn := s.conn
	q.check(s, rules.See, user, func(result rules.Result) {
		s, f := q.g.table.find(conn), result.Refusal
		if s == nil || s.state != attached || s.active == nil || !s.active.watched[user].queued {
			return
		}
		w, r := s.active.watched[user], &q.g.reattach
		w.allowed, w.queued = f == nil, f == nil || f.GetRetryable()
		switch s.active.watched[user] = w; {
		case w.allowed:
			r.toWatch = append(r.toWatch, resubscription{conn: conn, watch: user})
		case w.queued:
			r.later = append(r.later, resubscription{conn: conn, watch: user, due: q.clock() + retryRefused.Microseconds()})
		default:
			q.tell(user, &nodepb.Unwatch{Origin: s.origin()})
			q.g.presence.update(s, &nodepb.Presence{User: user, Ref: w.ref})
		}
	})
}

func (q *ruleQueue) check(s *session, a rules.Action, peer string, done func(rules.Result)) {
	if q.count >= limits.RuleChecks || q.byConn[s.conn] >= limits.RuleChecksEach {
		done(rules.Result{Refusal: fault.New(fault.Unavailable, "", "too many frames are waiting for permission checks; try again")})
		return
	}
	q.count++
	q.byConn[s.conn]++
	p := s.pair(peer)
	if q.waiting[p] = append(q.waiting[p], ruleCheck{s.conn, a, done}); len(q.waiting[p]) == 1 {
		q.start(p)
	}
}

// start makes one check for a run of equal actions.
func (q *ruleQueue) start(p rules.Pair) {
	list := q.waiting[p]
	a, n := list[0].action, 1
	for n < len(list) && list[n].action == a {
		n++
	}
	go func() {
		q.verdicts <- ruleVerdict{p, n, q.checker.Check(context.Background(), a, p)}
		q.g.reviews.post(func() {}) // wakes the loop
	}()
}

// finish takes the verdicts that have arrived.
func (q *ruleQueue) finish() {
	for range len(q.verdicts) {
		q.readClock()
		v := <-q.verdicts
		list := q.waiting[v.pair]
		if delete(q.waiting, v.pair); v.n < len(list) {
			q.waiting[v.pair] = list[v.n:]
			q.start(v.pair)
		}
		for _, c := range list[:v.n] {
			q.count--
			if q.byConn[c.conn]--; q.byConn[c.conn] == 0 {
				delete(q.byConn, c.conn)
			}
			c.done(v.result)
		}
	}
}
