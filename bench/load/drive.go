package load

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rookery-im/rookery/bench/load/pace"
	"github.com/rookery-im/rookery/bench/load/wire"
)

// flow is the state of a device's sends to one user or group.
type flow struct {
	// Immutable after Setup.
	conn     int32
	user, to int32
	members  int32 // of a group, without the sender; see Flow
	listed   []int // see Flow
	waits    bool  // for a recipient in Setup.Offline

	inFlight int
	written  uint64 // highest number on this connection
	highest  uint64 // highest number ever written
	made     int    // by this drive
	stalled  bool   // after an error that can be retried: nothing is sent until retryAt
	retryAt  int64
	tries    uint8 // consecutive retryable errors
}

// receiver returns the ledger's index of a device that the flow is addressed to, or -1.
func (fl *flow) receiver(c *conn) int {
	switch {
	case c.user == fl.to:
		return int(c.slot)
	case fl.listed != nil:
		return slices.Index(fl.listed, int(c.user))
	case c.user > fl.user && c.user <= fl.user+fl.members:
		return int(c.user - fl.user - 1)
	}
	return -1
}

// begin starts sending.
func (e *Engine) begin(d Drive) error {
	switch {
	case e.conns == nil:
		return errors.New("load: no senders")
	case d.Window > 0 && d.Rate > 0:
		return errors.New("load: a drive cannot have both a window and a rate")
	case d.Visits > 0 && e.setup.Offline.To <= e.setup.Offline.From:
		return errors.New("load: reconnects need offline users")
	}
	if d.To == 0 || d.To > len(e.flows) {
		d.To = len(e.flows)
	}
	e.halt()
	e.choices = nil
	for f := d.From; f < d.To; f++ {
		e.flows[f].made = 0
		if d.ToOffline && e.offline(int(e.flows[f].to)) {
			e.choices = append(e.choices, f)
		}
	}
	if d.ToOffline && e.choices == nil {
		return errors.New("load: no direct chat has an offline recipient")
	}

	e.drive = &d
	e.drives++
	e.driven = e.now()
	if d.Visits > 0 {
		e.visits.schedule = pace.New(d.Visits, 1, ^(e.setup.Seed + e.drives))
	}
	if d.Heartbeats > 0 {
		connected, _ := e.span(e.setup.Offline)
		e.heartbeats = pace.New(d.Heartbeats, cmp.Or(connected, len(e.conns)), e.setup.Seed+e.drives)
	}
	if d.Rate > 0 {
		e.schedule = pace.New(d.Rate, d.To-d.From, e.setup.Seed+e.drives)
		e.picks = rand.New(rand.NewPCG(e.setup.Seed, e.drives))
		return nil
	}
	for f := d.From; f < d.To; f++ {
		e.pump(f, e.driven)
	}
	return nil
}

func (e *Engine) halt() { e.drive, e.schedule, e.visits.schedule, e.heartbeats = nil, nil, nil, nil }

// take runs the actions that are due on an open loop's schedule.
func (e *Engine) take() {
	if e.schedule == nil {
		return
	}
	for range takesMax {
		now := e.now()
		at, turn, ok := e.schedule.Take(time.Duration(now - e.driven))
		if !ok {
			return
		}
		intended := e.driven + int64(at)
		if intended >= e.mark {
			e.report.Late.Record(time.Duration(now - intended))
		}
		e.act(e.pick(turn), intended, now)
	}
}

// pick returns the flow that acts at a turn of the schedule.
func (e *Engine) pick(turn int) int {
	if e.choices != nil {
		return e.choices[e.picks.IntN(len(e.choices))]
	}
	parts := e.drive.Parts
	if len(parts) == 0 {
		return e.drive.From + turn
	}
	for x := e.picks.Float64() * e.drive.Rate; len(parts) > 1 && x >= parts[0].Rate; parts = parts[1:] {
		x -= parts[0].Rate
	}
	return parts[0].From + e.picks.IntN(parts[0].To-parts[0].From)
}

// act performs one scheduled send of a flow.
func (e *Engine) act(f int, intended, now int64) {
	fl := &e.flows[f]
	if e.drive.Limit > 0 && fl.made >= e.drive.Limit {
		return
	}
	fl.made++
	e.book.Send(f, intended)
	e.pump(f, now)
}

// pump writes what a flow may send now: first the messages not yet written on this connection,
// then, in a closed loop, new ones as far as its window allows.
func (e *Engine) pump(f int, now int64) {
	fl := &e.flows[f]
	c := &e.conns[fl.conn]
	if c.state != live || c.returnAt != 0 || fl.stalled {
		return
	}
	for last := e.book.Last(f); fl.inFlight < e.inFlight && fl.written < last; {
		e.write(f, fl.written+1, now)
	}
	d := e.drive
	if d == nil || d.Window == 0 || f < d.From || f >= d.To {
		return
	}
	for fl.inFlight < min(d.Window, e.inFlight) && (d.Limit == 0 || fl.made < d.Limit) {
		if d.UntilReceipt && e.book.Unfinished(f) >= d.Window {
			return
		}
		fl.made++
		e.write(f, e.book.Send(f, now), now)
	}
}

// write puts a message into its connection's round, unless it is answered.
func (e *Engine) write(f int, number uint64, now int64) {
	fl := &e.flows[f]
	fl.written = number
	if number <= fl.highest && !e.book.Again(f, number, now) {
		return
	}
	fl.highest = max(fl.highest, number)
	fl.inFlight++
	i := int(fl.conn)
	e.frames(i, 1)
	e.idText = e.setup.Run.AppendID(e.idText[:0], e.setup.FirstFlow+uint32(f), number)
	c := &e.conns[i]
	appendSend := wire.AppendSend
	if e.drive != nil && e.drive.NoPush {
		appendSend = wire.AppendSendWithoutPush
	}
	c.out = appendSend(c.out, e.idText, e.users[fl.to].name, e.payload(f, number))
}

// upkeep does the timed work: it opens connections, and resumes stalled flows once all their sends
// are answered.
func (e *Engine) upkeep() {
	if len(e.queue)+len(e.later)+len(e.stalled) == 0 {
		return
	}
	now := e.now()
	e.dialDue(now)
	if now < e.resumeAt {
		return // under overload most flows are stalled, and a scan in each round would take a core
	}
	e.resumeAt = now + int64(tick)
	kept := e.stalled[:0]
	for _, f := range e.stalled {
		fl := &e.flows[f]
		switch {
		case !fl.stalled: // its connection has gone
		case fl.inFlight > 0 || fl.retryAt > now:
			kept = append(kept, f)
		default:
			fl.stalled = false
			e.book.Release(int(f), fl.highest+1, now)
			fl.written = e.book.FirstUnanswered(int(f)) - 1
			e.pump(int(f), now)
		}
	}
	e.stalled = kept
}

func (e *Engine) probing() bool {
	for _, i := range e.probes {
		if e.conns[i].state != live {
			return false
		}
	}
	return len(e.probes) > 0 && e.setup.ProbeEvery > 0
}

// ping sends the pings that are due, each at its time whether or not the last
// was answered.
func (e *Engine) ping() {
	if !e.probing() {
		return
	}
	now := e.now()
	for e.pingNext <= now {
		e.pingRef = e.pingRef%(1<<30) + 1
		i := e.probes[int(e.pingRef)%len(e.probes)]
		e.pings[e.pingRef%pingsOpen] = ping{e.pingNext, i}
		if e.pingNext >= e.mark {
			e.report.PingLate.Record(time.Duration(now - e.pingNext))
		}
		e.pingNext += int64(e.setup.ProbeEvery)
		e.frames(i, 1)
		e.conns[i].out = wire.AppendPing(e.conns[i].out, e.pingRef)
	}
}

func (e *Engine) onPong(i int, ref uint32, now int64) {
	if c := &e.conns[i]; c.openPings > 0 {
		c.openPings--
		e.counts.heartbeats++
		return
	}

	at := &e.pings[ref%pingsOpen].at
	if *at == 0 {
		e.problem("unexpected pong: ref %d", ref)
		return
	}
	if *at >= e.mark {
		e.report.Ping.Record(time.Duration(now - *at))
	}
	*at = 0
}
