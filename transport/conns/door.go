package conns

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
)

// door is where connections come in. To take one costs a goroutine, a request
// and an answer, more than ten messages do, and whoever opens thousands a second
// has that work done by the processors which everybody's messages need. Where
// they all have addresses of their own nothing tells them from a crowd that
// comes back, but one thing does not depend on who they are: those who are here
// and talk go before those who come. So while people talk connections are taken
// at a pace; the rest waits on the porch. A node to which a crowd comes
// back after a restart has nobody who talks, and takes them as fast as it can.
//
// A crowd may also come back to people who talk: a network was down, or another
// node is. Who is of it says who he is, and comes once: for each device that
// did not come a moment before some more may come in, so that the pace grows several
// times with every exchange of a hello. Whoever comes with a token again and again
// lets in hardly more than a stranger does.
type door struct {
	// Immutable.
	perSecond, burst, credit float64
	now                      func() time.Time

	talk talk // owned by the loop, but for what it says

	mu    sync.Mutex // there may be several listeners
	taken float64    // of the burst; below 0 what those have earned who stay
	at    time.Time
	ahead time.Time // when all who went ahead would have come at their pace
}

func newDoor(cfg Config) *door {
	return &door{perSecond: float64(cfg.Newcomers), burst: float64(cfg.Newcomers) / newcomersBurst, credit: doorCredit * float64(cfg.Newcomers), now: cfg.Clock}
}

// What a device earns that has come back; and for how many seconds' newcomers can
// be earned.
const (
	doorEarned = 4
	doorCredit = 8
)

// newcomersBurst is the part of a second whose newcomers come in at once.
const newcomersBurst = 4

// doorLook is how often it is looked whether those waiting may come in.
const doorLook = 5 * time.Millisecond

// wait is how long nobody may come in; 0 lets one in.
func (d *door) wait() time.Duration {
	now := d.now()
	d.mu.Lock()
	defer d.mu.Unlock()
	if passed := max(0, now.Sub(d.at).Seconds()) * d.perSecond; d.taken > 0 {
		d.taken = max(0, d.taken-passed)
	} else {
		d.taken = min(0, d.taken+passed) // what is not used is forgotten
	}
	d.at = now
	if d.talk.goesOn() && d.taken+1 > d.burst {
		return time.Duration((d.taken + 1 - d.burst) / d.perSecond * float64(time.Second))
	}
	d.taken = min(d.taken+1, d.burst)
	return 0
}

// aheadPart of the pace is allowed beyond it, to those who may go ahead; a second's at once.
const aheadPart = 4

// letAhead lets one in whom wait did not, unless those are too many as well.
func (d *door) letAhead() bool {
	now := d.now()
	d.mu.Lock()
	defer d.mu.Unlock()
	owed := max(0, d.ahead.Sub(now))
	if owed >= time.Second {
		return false
	}
	d.ahead = now.Add(owed + time.Duration(aheadPart*float64(time.Second)/d.perSecond))
	return true
}

// earn lets more in.
func (d *door) earn() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.taken = max(d.taken-doorEarned, -d.credit)
}

// talk is whether people talk: messages of those who have been here for a
// while. What somebody says who has just come is a part of coming.
type talk struct {
	// Owned by the loop.
	messages int
	since    tick

	on atomic.Bool
}

const (
	talkLook   = 250 * time.Millisecond // how often it is judged
	talkHere   = 5 * time.Second        // for how long somebody has been here who is not new
	talkEnough = limits.Talk / 4        // messages in talkLook
)

// said counts a message.
func (t *talk) said(r *record, now tick) {
	if r.flags&isKnown != 0 && (r.flags&wasPinged != 0 || r.pinged.after(talkHere).reached(now)) {
		t.messages++
	}
}

// judge looks at what was said lately.
func (t *talk) judge(now tick) {
	if !t.since.after(talkLook).reached(now) {
		return
	}
	t.on.Store(t.messages >= talkEnough)
	t.messages, t.since = 0, now
}

func (t *talk) goesOn() bool { return t.on.Load() }
