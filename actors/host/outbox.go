package host

import storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"

// outbox numbers the steps from this shard to each other one, and tracks those
// that are not confirmed. It decides what to send, and does no I/O.
//
// For each pair: trimmed <= confirmed <= confirmed+len(window) <= committed <=
// given. The store holds the steps after trimmed. Memory holds a window of at most
// outboxWindow steps, refilled from the store as confirmations arrive. So a slow or
// dead shard neither fills this node's memory nor is sent more than one window.
type outbox struct {
	pairs     []*outPair // in the order of their first step
	byTo      map[uint32]*outPair
	limit     uint64     // unconfirmed steps per pair
	over      int        // pairs at their limit
	untrimmed []*outPair // those with confirmed > trimming
}

type outPair struct {
	to        uint32
	given     uint64 // last number given, in whatever batch
	committed uint64 // last number whose step is in the rows
	confirmed uint64 // last number the other shard has taken
	trimming  uint64 // rows up to here are deleted by a batch under way
	trimmed   uint64 // rows up to here are deleted
	window    []*storepb.Step
	moved     uint64 // when the window was last sent or confirmed, milliseconds
	over      bool
	reading   bool // a worker reads further steps
}

const outboxWindow = 1024

func newOutbox(limit uint64) *outbox { return &outbox{byTo: make(map[uint32]*outPair), limit: limit} }

func (o *outbox) pair(to uint32) *outPair {
	p := o.byTo[to]
	if p == nil {
		p = &outPair{to: to}
		o.byTo[to] = p
		o.pairs = append(o.pairs, p)
	}
	return p
}

// restore sets a pair from the store: the last number given, and the first step still
// stored (0 for none).
func (o *outbox) restore(to uint32, given, first uint64) {
	p := o.pair(to)
	p.given, p.committed = given, given
	p.confirmed = given
	if first != 0 {
		p.confirmed = first - 1
	}
	p.trimming, p.trimmed = p.confirmed, p.confirmed
	o.recount(p)
}

// give returns the next number of a pair.
func (o *outbox) give(to uint32) uint64 {
	p := o.pair(to)
	p.given++
	o.recount(p)
	return p.given
}

// takeBack undoes the last give.
func (o *outbox) takeBack(to uint32) {
	p := o.pair(to)
	p.given--
	o.recount(p)
}

// commit records that a step's batch is applied. It reports whether the step is to be sent
// now.
func (o *outbox) commit(to uint32, number uint64, step *storepb.Step, now uint64) bool {
	p := o.pair(to)
	p.committed = number
	if len(p.window) >= outboxWindow || p.confirmed+uint64(len(p.window))+1 != number {
		return false
	}
	if len(p.window) == 0 {
		p.moved = now
	}
	p.window = append(p.window, step)
	return true
}

// confirm records a confirmation up to number, and reports whether that is new. It may
// reach past the window if an earlier leader had sent more.
func (o *outbox) confirm(to uint32, number, now uint64) bool {
	p := o.pair(to)
	if number <= p.confirmed || number > p.committed {
		return false
	}
	n := min(number-p.confirmed, uint64(len(p.window)))
	clear(p.window[:n])
	p.window = p.window[n:]
	if len(p.window) == 0 {
		p.window = nil
	}
	if p.confirmed == p.trimming {
		o.untrimmed = append(o.untrimmed, p)
	}
	p.confirmed, p.moved = number, now
	o.recount(p)
	return true
}

// missing returns the committed steps that the window has room for: n of them, starting at
// from. It returns none until half the window is free.
func (p *outPair) missing() (from uint64, n int) {
	end := p.confirmed + uint64(len(p.window))
	if end >= p.committed || len(p.window) > outboxWindow/2 {
		return 0, 0
	}
	return end + 1, int(min(p.committed-end, uint64(outboxWindow-len(p.window))))
}

// fill appends steps from the store to the window.
func (p *outPair) fill(steps []*storepb.Step, now uint64) {
	p.window = append(p.window, steps...)
	p.moved = now
}

// trims returns the ranges of confirmed steps that no batch deletes yet, and marks them as
// being deleted.
func (o *outbox) trims() []*storepb.OutboxTrim {
	var out []*storepb.OutboxTrim
	for _, p := range o.untrimmed {
		out = append(out, &storepb.OutboxTrim{Shard: p.to, First: p.trimming + 1, Last: p.confirmed})
		p.trimming = p.confirmed
	}
	o.untrimmed = o.untrimmed[:0]
	return out
}

// trimmable reports whether trims would return anything.
func (o *outbox) trimmable() bool { return len(o.untrimmed) > 0 }

// keepTrims undoes the last call of trims, whose batch was refused or lost.
func (o *outbox) keepTrims() {
	o.untrimmed = o.untrimmed[:0]
	for _, p := range o.pairs {
		if p.trimming = p.trimmed; p.confirmed > p.trimming {
			o.untrimmed = append(o.untrimmed, p)
		}
	}
}

// deleted records that the batch with these trims is applied.
func (o *outbox) deleted(trims []*storepb.OutboxTrim) {
	for _, t := range trims {
		o.pair(t.GetShard()).trimmed = t.GetLast()
	}
}

// rollback forgets what was given and trimmed by batches that are lost.
func (o *outbox) rollback() {
	o.keepTrims()
	for _, p := range o.pairs {
		p.given = p.committed
		o.recount(p)
	}
}

func (o *outbox) full() bool { return o.over > 0 }

// depth is the number of steps that are not confirmed.
func (o *outbox) depth() int {
	n := 0
	for _, p := range o.pairs {
		n += int(p.given - p.confirmed)
	}
	return n
}

func (o *outbox) recount(p *outPair) {
	if over := p.given-p.confirmed >= o.limit; over != p.over {
		p.over = over
		if over {
			o.over++
		} else {
			o.over--
		}
	}
}

// inbox tracks how far this shard has taken the steps of each other shard. It does no I/O.
type inbox struct {
	pairs map[uint32]*inPair
}

type inPair struct {
	taken     uint64          // last number taken, in whatever batch
	committed uint64          // last number whose taking is durable
	given     bool            // the step after taken waits at its actor
	queue     []*storepb.Step // those after it
	asked     uint64          // number last asked for again, and when
	askedAt   uint64
	unknown   uint64 // number of the last step that was logged as being from a newer version
}

func newInbox() inbox { return inbox{pairs: make(map[uint32]*inPair)} }

func (i inbox) pair(src uint32) *inPair {
	p := i.pairs[src]
	if p == nil {
		p = &inPair{}
		i.pairs[src] = p
	}
	return p
}

// verdict classifies the number of an incoming step.
type verdict uint8

const (
	verdictNext   verdict = iota // take it
	verdictKnown                 // taken before
	verdictQueued                // waiting in the queue
	verdictGap                   // steps before it are missing
)

func (v verdict) String() string { return [...]string{"next", "known", "queued", "gap"}[v] }

// next is the number of the step that should arrive next.
func (p *inPair) next() uint64 {
	if p.given {
		return p.taken + uint64(len(p.queue)) + 2
	}
	return p.taken + uint64(len(p.queue)) + 1
}

// abandon forgets the steps that are not taken. The source repeats them.
func (p *inPair) abandon() { p.given, p.queue = false, nil }

func (p *inPair) classify(number uint64) verdict {
	switch {
	case number <= p.taken:
		return verdictKnown
	case number < p.next():
		return verdictQueued
	case number == p.next():
		return verdictNext
	default:
		return verdictGap
	}
}

// shouldRequest reports whether to ask for missing steps. It allows one request for each
// gap and interval; otherwise every step behind the gap would have the whole window sent
// again.
func (p *inPair) shouldRequest(now, interval uint64) bool {
	if p.asked == p.next() && !elapsed(now, p.askedAt, interval) {
		return false
	}
	p.asked, p.askedAt = p.next(), now
	return true
}

func (i inbox) rollback() {
	for _, p := range i.pairs {
		p.taken = p.committed
		p.abandon()
	}
}
