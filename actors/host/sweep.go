package host

import (
	"fmt"
	"strings"

	"github.com/rookery-im/rookery/actors/actor"
)

// sweeper scans the store for the deadlines of actors that have no timer. After
// a change of leader no actor has one.
type sweeper struct {
	shard *Shard
	busy  bool   // a pass is under way
	after string // the last actor that it visited
	began uint64
}

// Sweep continues the search for deadlines by about budget rows. It reports
// whether the pass has more to read.
func (s *Shard) Sweep(budget int) (more bool) {
	if !s.Leading() {
		return false
	}
	more, err := s.sweeper.advance(budget)
	if err != nil {
		s.fail(err)
	}
	return more
}

func (w *sweeper) advance(budget int) (more bool, err error) {
	cfg := &w.shard.cfg
	now := cfg.Now()
	w.began = min(w.began, now) // the clock may have been set back
	if !w.busy {
		if w.began != 0 && now < w.began+uint64(cfg.SweepEvery.Milliseconds()) {
			return false, nil
		}
		w.busy, w.after, w.began = true, "", now
	}
	for budget > 0 {
		id, err := w.shard.rowsOf("").NextActor(w.after)
		if err != nil || id == "" {
			w.busy = false
			return false, err
		}
		w.after = id
		read, err := w.visit(id)
		if err != nil {
			return false, err
		}
		budget -= 1 + read
	}
	return true, nil
}

// visit sets a timer for an actor's deadline, and returns how many rows it read.
func (w *sweeper) visit(id string) (read int, err error) {
	s, t := w.shard, &w.shard.actors
	n, kind := t.records.find(id), s.cfg.Kinds.Of(id)
	if kind == nil || n != 0 && (t.records.at(n).slot != 0 || t.records.at(n).timer != 0) {
		return 0, nil
	}
	t.scratch = t.scratch[:0]
	if n != 0 {
		t.scratch = t.records.attached(n, t.scratch)
	}
	rows := s.rowsOf(id)
	core, err := kind.Load(id, rows, t.scratch)
	if err != nil {
		return 0, fmt.Errorf("load %s %q: %w", kind.Name, id, err)
	}
	if d := core.Deadline(); d != 0 && d < t.horizon() {
		if n == 0 {
			n = t.records.add(id)
		}
		t.wakeAt(n, d)
	}
	return rows.read, nil
}

// ReadActors calls fn with the rows of up to limit actors whose ids have a prefix and a length,
// in ascending order after the id after. It returns the id to continue after, or "" at the end.
// It works on any replica, and a follower's rows may be behind.
func (s *Shard) ReadActors(prefix string, length int, after string, limit int, fn func(actor.Rows) error) (last string, err error) {
	if after == "" {
		after = prefix + strings.Repeat("\x00", length-len(prefix)) // keys sort by the length of the id first
	}
	for range limit {
		if after, err = s.rowsOf("").NextActor(after); err != nil || len(after) != length || !strings.HasPrefix(after, prefix) {
			return "", err
		}
		if err := fn(s.rowsOf(after)); err != nil {
			return "", fmt.Errorf("read actor %q: %w", after, err)
		}
	}
	return after, nil
}
