// Package outbox keeps count of the steps between pairs of shards, at both ends. It does no I/O.
package outbox

import (
	"time"

	"github.com/rookery-im/rookery/actors/host/internal/millis"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Outbox numbers the steps from this shard to each other one, and tracks those
// that are not confirmed. It decides what to send.
//
// For each pair: trimmed <= Confirmed <= Confirmed+len(Window) <= Committed <=
// Given. The store holds the steps after trimmed. Memory holds a window of at most
// WindowSteps steps, refilled from the store as confirmations arrive. So a slow or
// dead shard neither fills this node's memory nor is sent more than one window.
type Outbox struct {
	Pairs     []*OutPair // in the order of their first step
	byTo      map[uint32]*OutPair
	Limit     uint64     // unconfirmed steps per pair
	over      int        // pairs at their limit
	untrimmed []*OutPair // the pairs with Confirmed > trimming
}

// OutPair is the state of the steps to one shard.
type OutPair struct {
	To        uint32
	Given     uint64 // last number given, in whatever batch
	Committed uint64 // last number whose step is in the rows
	Confirmed uint64 // last number the other shard has taken
	trimming  uint64 // rows up to here are deleted by a batch under way
	trimmed   uint64 // rows up to here are deleted
	Window    []*storepb.Step
	Moved     uint64 // when the window was last sent or confirmed, milliseconds
	over      bool
	Reading   bool // a worker reads further steps
}

// WindowSteps is the most steps of one pair that are in memory.
const WindowSteps = 1024

func New(limit uint64) *Outbox { return &Outbox{byTo: make(map[uint32]*OutPair), Limit: limit} }

func (o *Outbox) Pair(to uint32) *OutPair {
	p := o.byTo[to]
	if p == nil {
		p = &OutPair{To: to}
		o.byTo[to] = p
		o.Pairs = append(o.Pairs, p)
	}
	return p
}

// Restore sets a pair from the store: the last number given, and the first step still
// stored (0 for none).
func (o *Outbox) Restore(to uint32, given, first uint64) {
	p := o.Pair(to)
	p.Given, p.Committed = given, given
	p.Confirmed = given
	if first != 0 {
		p.Confirmed = first - 1
	}
	p.trimming, p.trimmed = p.Confirmed, p.Confirmed
	o.recount(p)
}

// Give returns the next number of a pair.
func (o *Outbox) Give(to uint32) uint64 {
	p := o.Pair(to)
	p.Given++
	o.recount(p)
	return p.Given
}

// TakeBack undoes the last Give.
func (o *Outbox) TakeBack(to uint32) {
	p := o.Pair(to)
	p.Given--
	o.recount(p)
}

// Commit records that a step's batch is applied. It reports whether the step is to be sent
// now.
func (o *Outbox) Commit(to uint32, number uint64, step *storepb.Step, now uint64) bool {
	p := o.Pair(to)
	p.Committed = number
	if len(p.Window) >= WindowSteps || p.Confirmed+uint64(len(p.Window))+1 != number {
		return false
	}
	if len(p.Window) == 0 {
		p.Moved = now
	}
	p.Window = append(p.Window, step)
	return true
}

// Confirm records a confirmation up to number, and reports whether that is new. It may
// reach past the window if an earlier leader had sent more.
func (o *Outbox) Confirm(to uint32, number, now uint64) bool {
	p := o.Pair(to)
	if number <= p.Confirmed || number > p.Committed {
		return false
	}
	n := min(number-p.Confirmed, uint64(len(p.Window)))
	clear(p.Window[:n])
	p.Window = p.Window[n:]
	if len(p.Window) == 0 {
		p.Window = nil
	}
	if p.Confirmed == p.trimming {
		o.untrimmed = append(o.untrimmed, p)
	}
	p.Confirmed, p.Moved = number, now
	o.recount(p)
	return true
}

// Missing returns the committed steps that the window has room for: n of them, starting at
// from. It returns none until half the window is free.
func (p *OutPair) Missing() (from uint64, n int) {
	end := p.Confirmed + uint64(len(p.Window))
	if end >= p.Committed || len(p.Window) > WindowSteps/2 {
		return 0, 0
	}
	return end + 1, int(min(p.Committed-end, uint64(WindowSteps-len(p.Window))))
}

// Fill appends steps from the store to the window.
func (p *OutPair) Fill(steps []*storepb.Step, now uint64) {
	p.Window = append(p.Window, steps...)
	p.Moved = now
}

// Trims returns the ranges of confirmed steps that no batch deletes yet, and marks them as
// being deleted.
func (o *Outbox) Trims() []*storepb.OutboxTrim {
	var out []*storepb.OutboxTrim
	for _, p := range o.untrimmed {
		out = append(out, &storepb.OutboxTrim{Shard: p.To, First: p.trimming + 1, Last: p.Confirmed})
		p.trimming = p.Confirmed
	}
	o.untrimmed = o.untrimmed[:0]
	return out
}

// Trimmable reports whether Trims would return anything.
func (o *Outbox) Trimmable() bool { return len(o.untrimmed) > 0 }

// KeepTrims undoes the last call of Trims, whose batch was refused or lost.
func (o *Outbox) KeepTrims() {
	o.untrimmed = o.untrimmed[:0]
	for _, p := range o.Pairs {
		if p.trimming = p.trimmed; p.Confirmed > p.trimming {
			o.untrimmed = append(o.untrimmed, p)
		}
	}
}

// Deleted records that the batch with these trims is applied.
func (o *Outbox) Deleted(trims []*storepb.OutboxTrim) {
	for _, t := range trims {
		o.Pair(t.GetShard()).trimmed = t.GetLast()
	}
}

// Rollback forgets what was given and trimmed by batches that are lost.
func (o *Outbox) Rollback() {
	o.KeepTrims()
	for _, p := range o.Pairs {
		p.Given = p.Committed
		o.recount(p)
	}
}

// Full reports whether any pair is at its limit.
func (o *Outbox) Full() bool { return o.over > 0 }

// Depth is the number of steps that are not confirmed.
func (o *Outbox) Depth() int {
	n := 0
	for _, p := range o.Pairs {
		n += int(p.Given - p.Confirmed)
	}
	return n
}

func (o *Outbox) recount(p *OutPair) {
	if over := p.Given-p.Confirmed >= o.Limit; over != p.over {
		p.over = over
		if over {
			o.over++
		} else {
			o.over--
		}
	}
}

// Inbox tracks how far this shard has taken the steps of each other shard.
type Inbox struct {
	pairs map[uint32]*InPair
}

// InPair is the state of the steps from one shard.
type InPair struct {
	Taken     uint64          // last number taken, in whatever batch
	Committed uint64          // last number whose taking is durable
	Given     bool            // the step after Taken waits at its actor
	Queue     []*storepb.Step // the steps after that one
	asked     uint64          // number last asked for again, and when
	askedAt   uint64
	Unknown   uint64 // number of the last step that was logged as being from a newer version
}

func NewInbox() Inbox { return Inbox{pairs: make(map[uint32]*InPair)} }

func (i Inbox) Pair(src uint32) *InPair {
	p := i.pairs[src]
	if p == nil {
		p = &InPair{}
		i.pairs[src] = p
	}
	return p
}

// Verdict classifies the number of an incoming step.
type Verdict uint8

const (
	StepNext   Verdict = iota // take it
	StepKnown                 // taken before
	StepQueued                // waiting in the queue
	StepGap                   // steps before it are missing
)

// Next is the number of the step that should arrive next.
func (p *InPair) Next() uint64 {
	if p.Given {
		return p.Taken + uint64(len(p.Queue)) + 2
	}
	return p.Taken + uint64(len(p.Queue)) + 1
}

// Abandon forgets the steps that are not taken. The source repeats them.
func (p *InPair) Abandon() { p.Given, p.Queue = false, nil }

func (p *InPair) Classify(number uint64) Verdict {
	switch {
	case number <= p.Taken:
		return StepKnown
	case number < p.Next():
		return StepQueued
	case number == p.Next():
		return StepNext
	default:
		return StepGap
	}
}

// ShouldRequest reports whether to ask for missing steps. It allows one request for each
// gap and interval; otherwise every step behind the gap would have the whole window sent
// again.
func (p *InPair) ShouldRequest(now uint64, interval time.Duration) bool {
	if p.asked == p.Next() && !millis.Elapsed(now, p.askedAt, interval) {
		return false
	}
	p.asked, p.askedAt = p.Next(), now
	return true
}

func (i Inbox) Rollback() {
	for _, p := range i.pairs {
		p.Taken = p.Committed
		p.Abandon()
	}
}
