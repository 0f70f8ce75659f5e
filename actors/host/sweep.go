package host

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/actors/host/internal/runner"
	"github.com/rookery-im/rookery/actors/host/internal/wheel"
	"github.com/rookery-im/rookery/actors/internal/guard"
)

// sweeper scans the store for the deadlines of actors that have no timer. After
// a change of leader no actor has one. After history was shortened or a gap in time has ended,
// their timers are too late.
type sweeper struct {
	shard   *Shard
	busy    bool   // a pass is under way
	after   string // the last actor that it visited
	began   uint64
	reading bool            // a worker has its next actors
	history actor.Retention // Config.History as the sweeper last saw it
	lag     uint64          // Config.Lag as the sweeper last saw it
	all     bool            // the pass also visits actors that have a timer
	first   bool            // this is the first pass of the term
}

// swept is an actor whose deadline is looked up.
type swept struct {
	id          string
	attachments []actor.Attachment
	deadline    uint64
	outcome     outcome
}

// Sweep continues the search for deadlines with the given number of actors, unless the previous ones are still being
// read. It reports whether the pass has more to read.
func (s *Shard) Sweep(actors int) (more bool) {
	w, now := &s.sweeper, s.cfg.Now()
	if !s.Leading() {
		return false
	}
	w.began = min(w.began, now) // the clock may have been set back
	if history, lag := s.cfg.History(), s.cfg.Lag(); !w.reading {
		if caughtUp := lag == 0 && w.lag > 0; caughtUp || history.Stricter(w.history) {
			w.busy, w.began, w.all = false, 0, true
		}
		w.history, w.lag = history, lag
	}
	if !w.busy && (w.began == 0 || now >= w.began+millis.Of(s.cfg.SweepEvery)) {
		w.first = w.began == 0
		w.busy, w.after, w.began = true, "", now
	}
	if after := w.after; w.busy && !w.reading {
		w.reading = true
		fetch(s, func(rows *actorrows.Rows) ([]string, error) { return nextActors(rows, after, actors) }, func(ids []string) {
			w.visit(ids, len(ids) == actors)
		})
	}
	return w.busy
}

func nextActors(rows *actorrows.Rows, after string, limit int) (ids []string, err error) {
	for range limit {
		if after, err = rows.NextActor(after); err != nil || after == "" {
			break
		}
		ids = append(ids, after)
	}
	return ids, err
}

// visit sets timers for the deadlines of actors. An actor that runs meanwhile sets its own timer.
func (w *sweeper) visit(ids []string, more bool) {
	s, t := w.shard, &w.shard.actors
	var list []swept
	for _, id := range ids {
		w.after = id
		if n := t.records.Find(id); n == 0 {
			list = append(list, swept{id: id})
		} else if a := t.of(n); a != nil {
			if w.all {
				t.arm(a)
			}
		} else if w.all || t.records.At(n).Timer == 0 {
			if attachments := t.records.Attached(n, nil); !w.isKnownToHaveNoDeadline(attachments) {
				list = append(list, swept{id: id, attachments: attachments})
			}
		}
	}
	history, lag := w.history, w.lag
	fetch(s, func(rows *actorrows.Rows) ([]swept, error) {
		return list, s.readDeadlines(rows.Reader, history, lag, list)
	}, func(list []swept) {
		w.busy, w.reading, w.all = more, false, w.all && more
		for _, x := range list {
			switch n := t.records.Find(x.id); {
			case !s.succeeded(x.id, x.outcome):
			case x.deadline == 0 || x.deadline >= t.horizon():
			case n == 0:
				t.wakeAt(t.records.Add(x.id), x.deadline)
			case w.sleepsPast(n, x.deadline):
				t.wakeAt(n, x.deadline)
			}
		}
	})
}

// isKnownToHaveNoDeadline reports whether the first pass of a leader's term can skip a hibernated actor that has no
// timer. Only a loaded actor sets CaughtUp on an attachment, so CaughtUp shows that the actor was loaded in this term.
// If the actor had a deadline before actorTable.horizon, it would have got a timer then. If its deadline is later, the
// second pass finds the deadline in time.
func (w *sweeper) isKnownToHaveNoDeadline(attachments []actor.Attachment) bool {
	return w.first && !w.all && slices.ContainsFunc(attachments, func(a actor.Attachment) bool { return a.CaughtUp })
}

func (w *sweeper) sleepsPast(record uint32, deadline uint64) bool {
	r := w.shard.actors.records.At(record)
	return r.Slot == 0 && (r.Timer == 0 || w.shard.actors.wheel.Due(r.Timer) > deadline+wheel.Tick)
}

// readDeadlines fills in the list. It returns only an error of the store.
func (s *Shard) readDeadlines(r Reader, history actor.Retention, lag uint64, list []swept) error {
	for i := range list {
		x := &list[i]
		kind := s.cfg.Kinds.Of(x.id)
		if kind == nil {
			continue
		}

		rows := s.rowsIn(r, x.id)
		x.outcome = s.call(x.id, rows, func() error {
			core, err := kind.Load(x.id, rows, x.attachments)
			if err == nil {
				x.deadline = runner.StatusOf(core).Deadline(history, lag)
			}
			return err
		})
		if err := x.outcome.storeErr(); err != nil {
			return fmt.Errorf("load %s %q: %w", kind.Name, x.id, err)
		}
	}
	return nil
}

// ReadActors has the Loader call fn with the rows of up to limit actors whose ids have a prefix and a
// length, in ascending order after the id after. The loop then gives done the id to continue after,
// or "" at the end. It works on any replica, and a follower's rows may be behind. It skips an actor for which fn fails.
func (s *Shard) ReadActors(prefix string, length int, after string, limit int, fn func(actor.Rows) error, done func(last string, err error)) {
	if after == "" {
		after = prefix + strings.Repeat("\x00", length-len(prefix)) // keys sort by the length of the id first
	}
	var err error
	var skipped []guard.Blame
	s.cfg.Loader.Read(s.prefix, false, func(r Reader) {
		rows := s.rowsIn(r, "")
		for range limit {
			if after, err = rows.NextActor(after); err != nil || len(after) != length || !strings.HasPrefix(after, prefix) {
				after = ""
				return
			}
			own := s.rowsIn(r, after)
			o := s.call(after, own, func() error { return fn(own) })
			if f := guard.AsFault(o.err); f != nil {
				skipped = append(skipped, guard.Blame{Actor: after, Fault: f})
			} else if err = o.err; err != nil {
				err = fmt.Errorf("read actor %q: %w", after, err)
				return
			}
		}
	}, func() {
		for _, x := range skipped {
			s.reportFault(x.Actor, x.Fault)
		}
		done(after, err)
	})
}
