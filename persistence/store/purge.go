package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dgraph-io/badger/v4/table"
)

// A purge sweeps the keys twice, because a tombstone may go only after all that it hides.
// Compactions move versions between tables, but cannot undo a sweep's work on the keys behind it.
const (
	sweepRows = iota
	sweepTombstones
	sweeps
)

const (
	// A table is rewritten when one part in wasteDivisor is obsolete.
	wasteDivisor = 4
	// entryOverhead is what an entry takes in a table besides its key and value.
	entryOverhead = 19
	// workSlice is how long a purge keeps a processor from the event loops and the readers.
	workSlice = 2 * time.Millisecond
	// saveEvery bounds the work that a crash repeats.
	saveEvery = 2 * time.Second
	// viewTimeout is how long Purge waits for a View before it reports that.
	viewTimeout = 30 * time.Minute
	// crowdedLevel0 is the number of tables at which the compactors get a turn. Badger stops writes at 15.
	crowdedLevel0 = 10
)

// Purge removes from Badger's files the rows that were deleted or overwritten as of the last
// completed checkpoint. Its work depends on what was written since the last purge. After an
// error or a restart, the next call continues it.
//
// Reads and checkpoints go on meanwhile, but it waits for Views of earlier checkpoints. Call it
// like Maintain, and never beside it.
func (s *Store) Purge(ctx context.Context) error {
	v, ok := s.View() // so that no compaction drops a version before the purge has seen what it hides
	if !ok {
		return errors.New("store: purge: no checkpoint has completed")
	}
	defer v.Close()
	s.writer.Lock()
	changed := s.changed
	s.writer.Unlock()
	if min(changed, v.ts) <= s.purged.Done && s.purged.Done == s.purged.Target {
		return nil
	}
	waiting, cancel := context.WithTimeout(ctx, viewTimeout)
	defer cancel()
	if err := await(waiting, "an outgoing snapshot or a backup", func() (bool, error) { return s.discard() == v.ts, nil }); err != nil {
		return err
	}
	s.cfg.Metrics.Purging.Inc()
	defer s.cfg.Metrics.Purging.Dec()
	if err := s.flushMemTable(ctx); err != nil {
		return err
	}
	p := purge{Store: s, upTo: v.ts, seen: map[uint64]bool{}, saved: time.Now()}
	switch err := errors.Join(p.run(ctx), s.saveProgress()); {
	case errors.Is(err, ErrDamaged):
		s.cfg.Metrics.Damaged.Inc()
		return s.failDamaged(err)
	case err != nil:
		return fmt.Errorf("store: purge: %w", err)
	}
	return (&Load{s}).Sync()
}

// purge is one call of Purge.
type purge struct {
	*Store
	upTo   uint64
	seen   map[uint64]bool // the tables that this sweep is done with
	saved  time.Time
	rested time.Time
}

// rest pauses for as long as the purge has worked, unless the compactors need it to end.
func (p *purge) rest(ctx context.Context) {
	if worked := time.Since(p.rested); worked > workSlice {
		if p.level0() < crowdedLevel0 {
			sleep(ctx, worked, nil)
		}
		p.rested = time.Now()
	}
}

// errCrowded interrupts a purge for the compactors.
var errCrowded = errors.New("level 0 has too many tables")

func (s *Store) level0() int { return s.db.Levels()[0].NumTables }

// lockWriter takes the writer while the compactors are stopped. It gives up with errCrowded,
// because a checkpoint that has the writer may be waiting for them.
func (s *Store) lockWriter() error {
	locked, gone := make(chan struct{}), make(chan struct{})
	defer close(gone)
	go func() { // TryLock could miss the short gaps between checkpoints for ever
		s.writer.Lock()
		select {
		case locked <- struct{}{}:
		case <-gone:
			s.writer.Unlock()
		}
	}()
	for {
		select {
		case <-locked:
			return nil
		case <-time.After(awaitPause):
			if s.level0() >= crowdedLevel0 {
				return errCrowded
			}
		}
	}
}

func (p *purge) run(ctx context.Context) error {
	p.pace.purge.Store(&ctx)
	defer p.pace.purge.Store(nil)

	for {
		// Frequent purges must not keep the compactors from ever starting.
		if err := await(ctx, "a compaction", func() (bool, error) { return p.level0() < crowdedLevel0, p.guard.check() }); err != nil {
			return err
		}
		err := p.tree.WithoutCompactions(func() error { return p.advance(ctx) })
		if !errors.Is(err, errCrowded) {
			return err
		}
	}
}

// advance finishes an interrupted purge, and then does this one. The compactors must be stopped.
func (p *purge) advance(ctx context.Context) error {
	if err := p.guard.check(); err != nil {
		return err
	}
	if err := errors.Join(finishBlanking(p.cfg.Dir), p.awaitUnlisted(ctx)); err != nil {
		return err
	}
	at, inUse := &p.purged, keyCounts(p.db)
	maps.DeleteFunc(at.Wasted, func(id uint64, _ int64) bool { return inUse[id] == 0 })
	for at.Done < p.upTo {
		if at.Done == at.Target {
			at.Target, at.Sweep = p.upTo, sweepRows
		}
		if err := p.sweep(ctx); err != nil {
			return err
		}
		clear(p.seen)
		if at.Sweep, at.Cursor = at.Sweep+1, nil; at.Sweep == sweeps {
			at.Done = at.Target
		}
	}
	return nil
}

// placed is a table with its level.
type placed struct {
	*table.Table
	level int
}

// remaining returns the tables that the sweep still has to inspect, by their first keys.
func (p *purge) remaining() (tables []placed) {
	for i, l := range p.tree.Levels {
		for _, one := range l.Tables() {
			if !p.seen[one.ID()] && bytes.Compare(lastKey(one), p.purged.Cursor) >= 0 && (p.purged.Sweep == sweepRows || p.recent(one)) {
				tables = append(tables, placed{one, i})
			}
		}
	}
	slices.SortFunc(tables, func(a, b placed) int {
		return cmp.Or(bytes.Compare(firstKey(a.Table), firstKey(b.Table)), cmp.Compare(b.level, a.level))
	})
	return tables
}

// recent reports whether a table has versions that no purge has seen.
func (p *purge) recent(t *table.Table) bool { return t.MaxVersion() > p.purged.Done }

// sweep inspects tables. It gives way to the compactors only after the cursor has moved, so it
// ends under any rate of writes.
func (p *purge) sweep(ctx context.Context) error {
	p.rested = time.Now()
	for _, one := range p.remaining() {
		if key := firstKey(one.Table); bytes.Compare(key, p.purged.Cursor) > 0 {
			if p.purged.Cursor = key; p.level0() >= crowdedLevel0 {
				return errCrowded
			}
		}
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if time.Since(p.saved) > saveEvery {
			if err := p.saveProgress(); err != nil {
				return err
			}
			p.saved = time.Now()
		}
		if err := p.clean(ctx, one); err != nil {
			return err
		}
		p.seen[one.ID()] = true
		p.rest(ctx)
	}
	return nil
}

// clean blanks or rewrites one table, if it needs that.
func (p *purge) clean(ctx context.Context, one placed) (err error) {
	defer func() {
		if damage := recover(); damage != nil { // Badger's iterators panic on some kinds
			err = fmt.Errorf("%w: while inspecting %s: %v", ErrDamaged, one.Filename(), damage)
		}
	}()
	n := &inspection{
		table: one.Table, others: overlapping(p.tree.Levels, one.Table), upTo: p.upTo,
		keyMayStay: p.cfg.KeyMayStay, rest: func() { p.rest(ctx) },
	}
	wasted, found := p.purged.Wasted[one.ID()], n.changedSince(p.purged.Done)
	if p.recent(one.Table) {
		if err := verifyTable(one.Filename()); err != nil {
			return err
		}
		wasted, found = 0, n.all
	}
	b, rewrite := blanking{table: one.Table, blocks: map[block]blankedBlock{}}, halfReplaced(one.Table)
	for v, verdict := range found {
		if verdict == hiding && p.purged.Sweep == sweepTombstones && v.ts <= p.purged.Target {
			p.purged = progress{Target: p.purged.Target, Wasted: p.purged.Wasted}
			return errors.New("a deleted row was skipped; the next purge inspects every table")
		}
		if verdict < obsolete {
			continue
		}
		if err := b.add(v); err != nil {
			return err
		}
		wasted += int64(len(v.key) + len(v.value.Value) + entryOverhead)
		if rewrite = rewrite || verdict == deleted || max(wasted*wasteDivisor, b.bytes) >= one.Size(); rewrite {
			break
		}
	}
	if n.damage != nil {
		return n.damage
	}
	j, fits := b.journal()
	if rewrite || !fits {
		if err := p.rewriteTable(one.level, n); err != nil {
			return err
		}
		delete(p.purged.Wasted, one.ID())
		return p.awaitRetired(ctx)
	}
	if len(j.Pages) > 0 {
		err = p.blank(j)
	}
	if err == nil && wasted > 0 {
		p.purged.Wasted[one.ID()] = wasted
	}
	return err
}

// interrupted lets a test end a purge halfway through a table.
func (s *Store) interrupted() error {
	if s.interrupt == nil {
		return nil
	}
	return s.interrupt()
}
