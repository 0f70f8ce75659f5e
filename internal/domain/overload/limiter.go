package overload

import (
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const (
	floor = 10 // sends a second that each class gets whatever the delay

	// A class gets its recent rate while the delay is at its target, and only the floor when the
	// delay is span above that. The target is low because a group message waits several times.
	// Frequent sends have a lower one, so they yield to the others, also to those of other nodes.
	target         = 100 * time.Millisecond
	frequentTarget = target / 2
	span           = 300 * time.Millisecond

	// The time constant of a recent rate is memory, or the time since the delay last met its target.
	// A node that catches up accepts little, but its average over that time is its capacity.
	// With a fixed constant it would start again from the floor, and take five seconds to recover.
	memory        = time.Second
	longestMemory = 15 * time.Second

	calm = 2 * time.Second // without a refusal ends a limit; without a delay, makes it rise faster

	// streamsLate is the delay from which a limit begins even if senders.mostlyStream.
	streamsLate = 2 * time.Second

	// Retries are spread over one more second for each refusal per accepted send. Otherwise
	// reading and refusing them could take all of the node's time.
	soonestRetry = 500 * time.Millisecond
	latestRetry  = 15 * time.Second
)

// Limiter decides which sends a node accepts. The zero value is ready for use by any goroutine.
//
// It limits rates, and does not refuse a share of the sends: refused sends come back, so
// the offered load can be any multiple of the capacity.
type Limiter struct {
	disk atomic.Uint32 // a DiskLevel

	mu      sync.Mutex
	classes [Direct + 1]bucket
	senders senders

	adjusted   time.Time
	delayedAt  time.Time
	onTargetAt time.Time

	refused   uint64
	refusedAt time.Time
}

// bucket is the token bucket of a class.
type bucket struct {
	accepted, refused meter
	until             time.Time

	// The limit, which applies before until.
	rate, tokens float64
	filled       time.Time
}

// meter measures a rate.
type meter struct {
	count  int     // since the last update
	recent float64 // per second
}

func (m *meter) update(seconds float64, memory time.Duration) {
	m.recent += (float64(m.count)/seconds - m.recent) * (1 - math.Exp(-seconds/memory.Seconds()))
	m.count = 0
}

// Admit returns nil if a send may go ahead, and otherwise its error. A nil Limiter admits all.
func (l *Limiter) Admit(now time.Time, m Send) *nodepb.Fault {
	if l == nil {
		return nil
	}
	if f := l.DiskLevel().refusal(m); f != nil {
		return f
	}
	spread, ok := l.take(now, m)
	if ok {
		return nil
	}
	f := fault.New(fault.Unavailable, fault.ReasonOverloaded, "the server is overloaded; send this again later")
	f.RetryAfterMs = uint32((soonestRetry + rand.N(spread)).Milliseconds())
	return f
}

// take accepts a send, or returns the time over which to spread retries.
func (l *Limiter) take(now time.Time, m Send) (spread time.Duration, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.senders.advance(now)
	if b := &l.classes[l.senders.classOf(m)]; !b.take(now) {
		l.refused, l.refusedAt = l.refused+1, now
		return min(time.Duration((1+b.refused.recent/b.rate)*float64(time.Second)), latestRetry-soonestRetry), false
	}
	l.senders.add(m)
	return 0, true
}

func (b *bucket) take(now time.Time) bool {
	if now.Before(b.until) {
		if passed := now.Sub(b.filled); passed > 0 { // another loop may have read the clock later
			b.tokens, b.filled = min(b.tokens+b.rate*passed.Seconds(), floor+b.rate*2*Every.Seconds()), now
		}
		if b.tokens < 1 {
			b.until = now.Add(calm)
			b.refused.count++
			return false
		}
		b.tokens--
	}
	b.accepted.count++
	return true
}

// Adjust sets the limits until its next call.
func (l *Limiter) Adjust(now time.Time, s Signal) {
	l.mu.Lock()
	defer l.mu.Unlock()
	passed := max(now.Sub(l.adjusted), Every).Seconds()
	l.adjusted = now
	if l.senders.advance(now); l.senders.mostlyStream() && s.Wait() < streamsLate {
		s.Limit = None
	}
	if s.Delay > frequentTarget {
		l.delayedAt = now
	}
	if s.Delay <= target {
		l.onTargetAt = now
	}
	behind := min(now.Sub(l.onTargetAt), longestMemory)
	for class := Frequent; class <= Direct; class++ {
		b := &l.classes[class]
		b.accepted.update(passed, max(memory, behind))
		b.refused.update(passed, memory)
		if class <= s.Limit {
			b.until = now.Add(calm)
		}
		spare := target - s.Delay
		switch {
		case now.Sub(l.delayedAt) >= calm:
			spare = span
		case class == Frequent:
			spare = frequentTarget - s.Delay
		}
		b.rate = floor + b.accepted.recent*max(0, 1+float64(spare)/float64(span))
	}
}

// Refused returns how many sends have been refused, and when the last one was.
func (l *Limiter) Refused() (sends uint64, last time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refused, l.refusedAt
}
