package node

import (
	"context"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
)

// The pace at which a node sends its clients away.
const (
	redirectEvery = 100 * time.Millisecond // between the batches of a loop
	redirectFirst = 20                     // clients of a loop that go at once, whatever the rate
	// aloneRate is the clients a second if no other node takes them. It only keeps the rounds short.
	aloneRate = 20_000
	// destinationsKept outlasts a gap in the heartbeats, which must not send everybody away at once.
	destinationsKept = 5 * time.Second

	reconnectAfter  = time.Second      // the least that a client is told to wait
	reconnectSpread = 15 * time.Second // the most that is added, if clients leave faster than they can return
)

// redirectClients closes the connections that are open now, and tells each client when and where to
// reconnect. It goes faster than the other nodes admit only to end in time. It stops once wanted is false.
func (d *drainer) redirectClients(until time.Time, wanted func() bool) {
	var loops sync.WaitGroup
	for _, l := range d.loops {
		pace := &redirectPace{until: until, share: 1 / float64(len(d.loops)), credit: redirectFirst, turn: l.index}
		loops.Go(func() { l.redirectClients(pace, d.destinations, wanted) })
	}
	loops.Wait()
}

func (l *loop) redirectClients(pace *redirectPace, current func() destinations, wanted func() bool) {
	var open []uint64
	listed := false
	batch := func() error {
		if !listed {
			open, listed = l.sessions.Connections(), true
		}
		now := time.Now()
		for pace.refill(now, current(), len(open)); len(open) > 0; open = open[1:] {
			if !l.sessions.Serves(open[0]) {
				continue // a client that has left by itself takes no turn
			}
			if pace.credit < 1 {
				break
			}
			after, alternates := pace.next(now)
			l.sessions.GoAway(open[0], after, alternates)
		}
		return nil
	}

	tick := time.NewTicker(redirectEvery)
	defer tick.Stop()
	for wanted() {
		if err := l.call(context.Background(), batch); err == nil && len(open) == 0 {
			return
		}
		select { // a loop whose inbox is full is asked again
		case <-tick.C:
		case <-l.done:
			return
		}
	}
}

// redirectPace decides how many of one loop's clients leave in each batch, and what each is told.
type redirectPace struct {
	until time.Time
	share float64 // this loop's part of the node's rate

	to     destinations
	toSeen time.Time // when to last had a node

	credit   float64   // clients that may leave now
	turn     int       // counts the clients, to rotate the destinations
	returned time.Time // when those who have left can all be back, at to.rate
}

// refill begins a batch, with so many clients left.
func (p *redirectPace) refill(now time.Time, to destinations, left int) {
	if len(to.urls) > 0 {
		p.to, p.toSeen = to, now
	} else if now.Sub(p.toSeen) > destinationsKept {
		p.to = to
	}

	rate := p.to.rate
	if len(p.to.urls) == 0 {
		rate = aloneRate
	}
	batchesLeft := max(1, float64(p.until.Sub(now)/redirectEvery))
	inTime := float64(left) / batchesLeft
	p.credit += max(rate*p.share*redirectEvery.Seconds(), inTime)
}

// next returns the wait and the alternates of one more client.
func (p *redirectPace) next(now time.Time) (after time.Duration, alternates []string) {
	if p.returned.Before(now) {
		p.returned = now
	}
	after = reconnectAfter + p.returned.Sub(now)%reconnectSpread
	alternates = p.to.alternates(p.turn)

	p.credit--
	p.turn++
	p.returned = p.returned.Add(time.Duration(float64(time.Second) / (p.to.rate * p.share)))
	return after, alternates
}

// disconnectClients starts to send all clients away. Their sessions may be invalid, so it does not
// take the time of a long drain.
func (d *drainer) disconnectClients() {
	d.spawn(func() { d.redirectClients(time.Now().Add(min(d.timeout, limits.DrainTimeout)), always) })
}

func always() bool { return true }
