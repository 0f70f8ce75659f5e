// Package clock gives a node the time by which it dates messages, and the time by which data ages.
//
// Data ages by a paced time (paced.go). After a gap of over three days, that advances a little, and
// then catches up slowly. An outage, a suspended machine, a restore and a clock that is ahead all make
// a gap, and a node cannot tell them apart.
//
// A node doubts its clock if that jumps, or starts behind the time that the last run saved. There
// are then two candidate times, the wall clock and the one that the monotonic clock predicts, and
// either may be right. New data is stamped with the later one, tokens expire by the earlier one,
// and nothing else expires. On Linux and macOS, time that the machine spends suspended is no jump,
// but a paused virtual machine may see one.
//
// In a cluster, the data nodes tell each other their clocks (majority.go). Where
// most of them agree, their time is the only candidate, and a node whose clock is
// far from it uses theirs. Data expires only on a node that agrees with the majority.
package clock

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"
)

// maxDrift is how far the wall clock may differ from the monotonic clock, or be behind
// the saved time, and still be trusted.
const maxDrift = time.Hour

// Clock is safe for concurrent use.
type Clock struct {
	// Immutable.
	read func() reading
	log  *slog.Logger

	baseline atomic.Pointer[baseline]
	jumped   atomic.Bool // only to log each change once

	ballot ballot
	tally  atomic.Pointer[tally] // nil on a node alone

	stored atomic.Pointer[storedTime] // nil until the cluster has stored a time
	own    atomic.Pointer[storedTime] // the paced time of this run, which begins at the saved time
	saved  atomic.Uint64              // the last time before any gap, in Unix milliseconds

	waitingSince atomic.Pointer[time.Duration] // monotonic; see Settled
}

// reading is both clocks at one moment. The monotonic one has an arbitrary origin.
type reading struct {
	wall      time.Time
	monotonic time.Duration
}

// baseline predicts the wall clock: from.wall plus the monotonic time since then.
type baseline struct {
	from   reading
	behind time.Time // the saved time, until the clock has nearly reached it
}

// New returns a Clock. Saved is the last result of Advance in the previous run,
// or zero.
func New(saved time.Time, log *slog.Logger) *Clock {
	start := time.Now()
	read := func() reading {
		t := time.Now()
		return reading{t.Round(0), t.Sub(start)}
	}
	return newClock(countingSuspends(read, suspended), saved, log)
}

// Simulated is New for a machine whose wall clock and monotonic clock are given.
func Simulated(read func() (wall time.Time, monotonic time.Duration), saved time.Time, log *slog.Logger) *Clock {
	return newClock(func() (r reading) {
		r.wall, r.monotonic = read()
		return r
	}, saved, log)
}

func newClock(read func() reading, saved time.Time, log *slog.Logger) *Clock {
	c := &Clock{read: read, log: log, ballot: ballot{votes: map[uint16]time.Time{}}}
	r := read()
	b := &baseline{from: r}
	if !saved.IsZero() {
		c.saved.Store(millis(saved))
		c.own.Store(&storedTime{millis(saved), r.monotonic})
	}
	if r.wall.Before(saved.Add(-maxDrift)) {
		b.from.wall, b.behind = saved, saved
		log.Error("the wall clock is behind the time of the last run; expiry is paused until it catches up or you accept it (rookery ctl clock accept)",
			"clock", r.wall, "saved", saved)
		c.jumped.Store(true)
	}
	c.baseline.Store(b)
	return c
}

// check reads the clocks. The jump is nonzero from a jump until the wall clock is
// corrected or accepted.
func (c *Clock) check() (r reading, b *baseline, jump time.Duration) {
	r, b = c.read(), c.baseline.Load()
	if !b.behind.IsZero() && !r.wall.Before(b.behind.Add(-maxDrift)) {
		// Any later time is plausible: the node may have been down that long.
		if c.baseline.CompareAndSwap(b, &baseline{from: r}) {
			c.jumped.Store(false)
			c.log.Info("the wall clock has caught up with the time of the last run", "saved", b.behind)
		}
		b = c.baseline.Load()
	}
	drift := r.wall.Sub(b.from.wall) - (r.monotonic - b.from.monotonic)
	if drift < -maxDrift && c.undoesGap(r, drift) {
		c.trust(r)
		c.log.Info("the wall clock was ahead, and has been corrected", "by", drift)
		return r, c.baseline.Load(), 0
	}
	jumped := drift > maxDrift || drift < -maxDrift
	if c.jumped.Load() != jumped && c.jumped.Swap(jumped) != jumped { // Load first: Swap is a memory barrier
		if jumped {
			c.log.Error("the wall clock jumped; expiry is paused until it is corrected or you accept it (rookery ctl clock accept)", "by", drift)
		} else {
			c.log.Info("the wall clock is correct again")
		}
	}
	if !jumped {
		drift = 0
	}
	return r, b, drift
}

// undoesGap reports whether a backward jump takes back only time that was part of a gap. The
// clock was then wrong before the jump, as when a node starts before the time service.
func (c *Clock) undoesGap(r reading, jump time.Duration) bool {
	hadGap := c.paced(r).Behind(millis(r.wall.Add(-jump))) > 0
	return hadGap && millis(r.wall.Add(Tolerance)) >= c.saved.Load()
}

// Jump returns how far the wall clock has jumped, or 0 while it is trusted.
func (c *Clock) Jump() time.Duration {
	_, _, jump := c.check()
	return jump
}

// Accept trusts the wall clock as it is now, and ends the node's own gap. The majority can still
// outvote it, and the cluster's stored time stays.
func (c *Clock) Accept() {
	r := c.read()
	c.trust(r)
	c.own.Store(&storedTime{millis(r.wall), r.monotonic})
	c.log.Info("accepted the current wall clock", "clock", r.wall)
}

func (c *Clock) trust(r reading) {
	c.baseline.Store(&baseline{from: r})
	c.jumped.Store(false)
}

// Latest returns the later candidate time, with which new data is stamped.
func (c *Clock) Latest() time.Time {
	r, _, jump := c.check()
	if agreed, ok := c.agreedTime(r); ok {
		return agreed
	}
	return r.wall.Add(max(0, -jump))
}

// LatestMillis returns Latest in Unix milliseconds.
func (c *Clock) LatestMillis() uint64 { return millis(c.Latest()) }

func millis(t time.Time) uint64 { return uint64(t.UnixMilli()) }

// Earliest returns the earlier candidate time, by which tokens and invites expire.
func (c *Clock) Earliest() time.Time {
	r, _, jump := c.check()
	if agreed, ok := c.agreedTime(r); ok {
		return agreed
	}
	return r.wall.Add(-max(0, jump))
}

// Deadline returns the monotonic time at which Earliest reaches t. Zero stays zero.
func (c *Clock) Deadline(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return time.Now().Add(t.Sub(c.Earliest()))
}

// Expiry returns the paced time in Unix milliseconds, and how far that is behind the clock.
// Both are 0 while the clock is in doubt.
func (c *Clock) Expiry() (expiry, lag uint64) {
	r, _, jump := c.check()
	if jump != 0 || c.compare(r).Standing != Agreed {
		return 0, 0
	}
	lag = c.paced(r).Lag(millis(r.wall))
	return millis(r.wall) - lag, lag
}

// ExpiryMillis returns the first result of Expiry.
func (c *Clock) ExpiryMillis() uint64 {
	expiry, _ := c.Expiry()
	return expiry
}

// Lag returns the second result of Expiry.
func (c *Clock) Lag() time.Duration {
	_, lag := c.Expiry()
	return time.Duration(lag) * time.Millisecond
}

// Advance moves the node's own paced time on, and returns the time to save for the next start.
// It returns false while the saved time must stay, so that a restart hides neither a gap nor a
// bad clock. Call it every minute.
func (c *Clock) Advance() (time.Time, bool) {
	own := c.own.Load()
	r, b, jump := c.check()
	now := r.wall.Add(-jump)
	switch standing := c.compare(r).Standing; {
	case standing == Outvoted:
		now, _ = c.agreedTime(r)
	case standing != Agreed, !b.behind.IsZero():
		return time.Time{}, false
	}

	paced := c.paced(r)
	c.own.CompareAndSwap(own, &storedTime{paced.towards(millis(now)), r.monotonic}) // unless Accept was faster
	if paced.Behind(millis(now)) > 0 {
		return time.Time{}, false
	}
	c.saved.Store(millis(now))
	return now, true
}

// Warning tells an operator why the node doubts its own clock. It is empty otherwise.
func (c *Clock) Warning() string {
	_, b, jump := c.check()
	switch {
	case !b.behind.IsZero():
		return fmt.Sprintf("the clock is behind the time of the last run (%s): expiry is paused until it catches up", b.behind.UTC().Format(time.RFC3339))
	case jump != 0:
		return fmt.Sprintf("the clock jumped by %v: expiry is paused until it is corrected", jump.Round(time.Second))
	}
	return ""
}
