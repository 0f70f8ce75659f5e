package load

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"runtime/metrics"
	"slices"
	"sync"
	"time"

	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/load/ledger"
	"github.com/rookery-im/rookery/bench/load/pace"
	"github.com/rookery-im/rookery/bench/load/wire"
	"github.com/rookery-im/rookery/internal/simsock"
	"github.com/rookery-im/rookery/transport/poll"
)

// Bounds of an engine.
const (
	tick        = 10 * time.Millisecond // interval of periodic work
	quiet       = 100 * time.Millisecond
	problemsMax = 12
	lossesMax   = 3
	takesMax    = 4096 // scheduled actions before the sockets are polled again
	pingsOpen   = 1 << 14
)

// Engine is one loop with its connections and flows. All is owned by the
// goroutine of Run, which Do talks to by a channel.
type Engine struct {
	// Immutable.
	calls chan call
	ended chan struct{}
	loop  *poll.Loop
	start time.Time

	mu      sync.Mutex
	stopped bool // guarded by mu: the loop's descriptors have gone

	// The world, immutable after Setup.
	setup  Setup
	users  []user
	flows  []flow
	filler []byte

	book   ledger.Ledger
	conns  []conn
	owner  []int32 // of the poll table's slots, into conns
	dirty  []int32 // conns with output
	owed   ackWheel
	queue  []int32 // conns that are to be dialled
	later  []timer // conns that wait for their next dial
	rng    *rand.Rand
	frame  wire.Frame
	packet []byte // scratch of one masked message
	idText []byte

	reads   []dueRead     // in the order of their times
	reading map[int][]int // by conn: the flows that it has read

	network io.Closer // of Setup.Network, or nil
	slow    slowWork

	connect    Connect
	handshakes int // under way
	live       int
	wanted     int
	dials      int
	lost       int
	retries    int
	firstDial  int64
	lastDrain  int64
	heartbeat  time.Duration // from welcome
	swept      int           // the conn that sweep checked last
	sweptAt    int64
	failure    string // see Status
	fatal      string
	crash      *crash // or nil

	visits     visits
	heartbeats *pace.Schedule
	browsers   pingWheel

	drive    *Drive
	driven   int64 // when the drive began
	schedule *pace.Schedule
	picks    *rand.Rand // used only to choose flows, so that the server's responses cannot change the sequence for a seed
	choices  []int      // the flows of Drive.ToOffline
	stalled  []int32    // flows that wait to resume after an error
	resumeAt int64      // when upkeep next looks at them
	inFlight int        // limit of a conversation, from welcome
	sendRate float64    // from welcome

	probes   []int  // their conns
	drives   uint64 // so far: each has a schedule of its own, the same in every run
	pingNext int64
	pingRef  uint32
	pings    []ping // by ref

	mark     int64
	report   Report
	recent   *latency.Histogram // see Order.Recent
	counts   counts
	waitFrom int64 // while waiting, 0 otherwise
	yielded  int64 // last time Go was given its processor back
	idle     int64
	event    int64 // last time something came
	answered int64 // last time a send was answered
	arrived  int64 // last time a message was delivered
	problems []string
	losses   []string
}

// ping is one that was sent.
type ping struct {
	at    int64 // when it was to be sent; 0 once answered
	probe int   // its conn
}

type counts struct{ errors, acks, frames, woke, visits, heartbeats, presences, sentAway, renewals uint64 }

type user struct {
	name  string
	first int // conn of the first device
	n     int
}

type call struct {
	order Order
	reply chan Reply
}

// NewEngine makes one; Run runs it.
func NewEngine() (*Engine, error) {
	if !poll.Supported {
		return nil, errors.New("load: this system has no epoll")
	}
	e := &Engine{
		calls: make(chan call, 1), ended: make(chan struct{}), start: time.Now(), inFlight: 64, pings: make([]ping, pingsOpen),
	}
	e.report, e.recent = newReport(), latency.New()
	var err error
	if e.loop, err = poll.New(poll.Config{}, e); err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	return e, nil
}

func newReport() Report {
	return Report{
		Sent: latency.New(), Delivered: latency.New(), Receipted: latency.New(), Attempt: latency.New(), Late: latency.New(),
		PingLate: latency.New(), Hello: latency.New(), Ping: latency.New(), Last: latency.New(), Visit: latency.New(), Codes: map[string]uint64{},
	}
}

// errEnded means that the engine has stopped.
var errEnded = errors.New("load: the engine has ended")

// Do sends the engine an order and waits for the reply. Any goroutine may call it.
func (e *Engine) Do(ctx context.Context, o Order) (Reply, error) {
	c := call{o, make(chan Reply, 1)}
	select {
	case e.calls <- c:
	case <-e.ended:
		return Reply{}, errEnded
	case <-ctx.Done():
		return Reply{}, ctx.Err()
	}
	e.wake()
	select {
	case r := <-c.reply:
		return r, r.err()
	case <-e.ended:
	case <-ctx.Done():
		return Reply{}, ctx.Err()
	}
	select {
	case r := <-c.reply: // its final reply
		return r, r.err()
	default:
		return Reply{}, errEnded
	}
}

// wake makes the loop check its orders. It does nothing after the loop has ended, because its
// descriptors may have been reused.
func (e *Engine) wake() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.stopped {
		e.loop.Wake()
	}
}

// now is the clock of intended times: Unix nanoseconds that never go back.
func (e *Engine) now() int64 { return e.start.UnixNano() + int64(time.Since(e.start)) }

// Run runs the loop until the order to stop, or the context ends.
func (e *Engine) Run(ctx context.Context) (err error) {
	unhook := context.AfterFunc(ctx, e.wake)
	defer func() {
		unhook()
		e.mu.Lock()
		e.stopped = true
		e.mu.Unlock()
		close(e.ended)
		err = errors.Join(err, e.loop.Stop())
		if e.network != nil {
			err = errors.Join(err, e.network.Close())
		}
	}()
	defer e.slow.allow(ctx, e.wake)()
	for {
		e.yield()
		e.waitFrom = e.now()
		if err := e.loop.Wait(e.pollTimeout()); err != nil {
			return err
		}
		e.awake()
		if ctx.Err() != nil {
			return nil
		}
		select {
		case c := <-e.calls:
			if c.order.Stop {
				c.reply <- Reply{Status: e.status()}
				return nil
			}
			c.reply <- e.obey(c.order)
		default:
		}
		e.slow.finish()
		now := e.now()
		e.sweep(now)
		e.endVisits(now)
		e.startVisits(now)
		e.sendHeartbeats(now)
		e.sendBrowserPings(now)
		e.upkeep()
		e.take()
		e.ping()
		e.sendDueReads(e.now())
		e.sendDueAcks(e.now())
		e.flush()
		e.loop.Flush()
	}
}

// yieldEvery is well below the 10 ms after which Go preempts a goroutine. Each preemption wakes the
// runtime's monitor 50 times or more, about 2,000 times a second, which takes CPU from the node and
// delays pongs.
const yieldEvery = 4 * time.Millisecond

func (e *Engine) yield() {
	if now := e.now(); now-e.yielded >= int64(yieldEvery) {
		e.yielded = now
		runtime.Gosched()
	}
}

// awake stops counting idle time, and returns the time. It is called at each event, and after a wait.
func (e *Engine) awake() int64 {
	now := e.now()
	if e.waitFrom != 0 {
		e.idle += now - e.waitFrom
		e.waitFrom = 0
	}
	return now
}

// pollTimeout returns how long the loop may wait.
func (e *Engine) pollTimeout() time.Duration {
	if len(e.calls) > 0 {
		return 0
	}
	wait := quiet
	if len(e.later) > 0 || len(e.stalled) > 0 || len(e.queue) > 0 || len(e.reads) > 0 {
		wait = tick
	}
	now := e.waitFrom
	for _, schedule := range [...]*pace.Schedule{e.schedule, e.visits.schedule, e.heartbeats} {
		if schedule != nil {
			wait = min(wait, inGrains(time.Duration(e.driven-now)+schedule.Next()))
		}
	}
	if e.browsers.slots != nil {
		wait = min(wait, time.Millisecond)
	}
	if e.probing() {
		wait = min(wait, time.Duration(e.pingNext-now))
	}
	if left, some := e.owed.until(now); some {
		wait = min(wait, left)
	}
	if wait > time.Millisecond {
		wait = wait.Truncate(time.Millisecond) // the loop would round it up; the rest follows exactly
	}
	return max(wait, 0)
}

// grain is the shortest sleep in an open loop. Waking for each of 10,000 sends a second would take
// CPU from a node on the same machine. The resulting delay counts as latency.
const grain = 200 * time.Microsecond

func inGrains(wait time.Duration) time.Duration {
	if wait <= 0 {
		return 0
	}
	return max(wait, grain)
}

func (e *Engine) obey(o Order) Reply {
	var err error
	switch {
	case o.Setup != nil:
		err = e.prepare(*o.Setup)
	case o.Connect != nil:
		e.bringUp(*o.Connect)
	case o.Cut != nil:
		e.cut(*o.Cut)
	case o.Drive != nil:
		err = e.begin(*o.Drive)
	case o.OpenChats != nil:
		e.openChats(o.OpenChats)
	case o.ExpectCrash != nil:
		e.crash = newCrash(*o.ExpectCrash, len(e.setup.Targets), len(e.conns), e.now())
	case o.Mark:
		hello := e.report.Hello // of connects, not of what is measured
		e.report = newReport()
		e.report.Hello = hello
		e.mark = e.now()
	case o.Halt:
		e.halt()
	case o.Pushed != nil:
		e.onPush(*o.Pushed)
		return Reply{}
	}
	r := Reply{Status: e.status()}
	if o.Recent {
		r.Recent, e.recent = e.recent, latency.New()
	}
	if o.EndCrash && e.crash != nil {
		r.Crash, e.crash = e.crash.end(), nil
	}
	if o.Report {
		e.overdue()
		e.report.Tally = e.book.Audit()
	}
	if o.Report || o.Warmed {
		rep := e.report
		r.Report = &rep
		e.report = newReport() // the caller owns the old one now
		e.report.Hello.Add(rep.Hello)
	}
	if err != nil {
		r.Error = err.Error()
	}
	return r
}

// prepare builds the world.
func (e *Engine) prepare(s Setup) (err error) {
	if e.conns != nil {
		return errors.New("load: the engine is already set up")
	}
	if s.Payload < 16 {
		return fmt.Errorf("load: a payload of %d bytes is below the minimum of 16", s.Payload)
	}
	if s.Network != "" {
		if e.network, err = simsock.Join(s.Network); err != nil {
			return err
		}
	}
	e.setup, e.reading = s, map[int][]int{}
	e.owed = newOwed(s.AckDelay)
	e.rng = rand.New(rand.NewPCG(s.Seed, uint64(s.Subnet)))
	e.filler = make([]byte, max(s.Payload, s.PayloadMax))
	for i := range e.filler {
		e.filler[i] = byte(e.rng.Uint32())
	}
	e.users, e.conns = make([]user, 0, len(s.Users)), make([]conn, 0, len(s.Users)+len(s.Probes))
	for u, us := range s.Users {
		e.users = append(e.users, user{us.Name, len(e.conns), len(us.Devices)})
		for slot, d := range us.Devices {
			e.conns = append(e.conns, conn{user: int32(u), slot: uint8(slot), number: d.Number, token: d.Token, refresh: d.Refresh})
		}
	}
	for _, d := range s.Probes {
		e.probes = append(e.probes, len(e.conns))
		e.conns = append(e.conns, conn{user: -1, token: d.Token, refresh: d.Refresh})
	}
	for i := range e.conns {
		e.conns[i].target = uint16(i % max(1, len(s.Targets)))
	}
	for _, to := range s.Targets {
		config := to.TLSConfig()
		if s.Network != "" { // the key exchange leaves nothing in a session, so millions take the cheapest
			config.CurvePreferences = []tls.CurveID{tls.X25519}
		}
		e.slow.configs = append(e.slow.configs, config)
	}
	if err := e.prepareFlows(); err != nil {
		e.users, e.conns, e.flows, e.book, e.probes = nil, nil, nil, ledger.Ledger{}, nil
		return err
	}
	return nil
}

func (e *Engine) prepareFlows() error {
	for i, f := range e.setup.Flows {
		if f.User >= len(e.users) || f.To >= len(e.users) || f.Listed == nil && f.User+f.Members >= len(e.users) || f.User == f.To || f.Device >= e.users[f.User].n {
			return fmt.Errorf("load: flow %d names an unknown user or device", i)
		}
		from, to := e.users[f.User], e.users[f.To]
		if from.n+to.n > ledger.ReceiversMax {
			return fmt.Errorf("load: flow %d is for %d devices, more than %d", i, from.n+to.n, ledger.ReceiversMax)
		}
		switch {
		case f.Channel:
			e.book.AddChannelFlow(f.Members, f.Created)
			for _, member := range e.users[f.User+1 : f.User+1+f.Members] {
				e.conns[member.first].channel = int32(i + 1)
			}
		case f.Members > 0:
			e.book.AddGroupFlow(f.Members, f.Created)
		default:
			e.book.AddFlow(to.n, from.n, f.Device)
		}
		c := from.first + f.Device
		e.flows = append(e.flows, flow{
			conn: int32(c), user: int32(f.User), to: int32(f.To), members: int32(f.Members),
			listed: f.Listed, waits: e.offline(f.To) || slices.ContainsFunc(f.Listed, e.offline),
		})
		for slot := range from.n {
			e.conns[from.first+slot].flows = append(e.conns[from.first+slot].flows, int32(i))
		}
	}
	return nil
}

func (e *Engine) offline(user int) bool {
	return user >= e.setup.Offline.From && user < e.setup.Offline.To
}

// payload returns a message's payload: its flow and number, so that a delivery can be matched to
// its send, followed by filler.
func (e *Engine) payload(f int, number uint64) []byte {
	binary.BigEndian.PutUint64(e.filler, uint64(e.setup.FirstFlow)+uint64(f))
	binary.BigEndian.PutUint64(e.filler[8:], number)
	return e.filler[:e.payloadSize(f, number)]
}

// payloadSize derives a message's size from only its flow and number, so that a resend has the same size and a receiver
// can check the size.
func (e *Engine) payloadSize(f int, number uint64) int {
	var sizes rand.PCG
	sizes.Seed(number, uint64(f))
	return e.setup.Payload + int(sizes.Uint64()%uint64(len(e.filler)-e.setup.Payload+1))
}

func (e *Engine) problem(format string, args ...any) {
	if len(e.problems) < problemsMax {
		e.problems = append(e.problems, fmt.Sprintf(format, args...))
	}
}

func (e *Engine) status() Status {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	return Status{
		Now: e.now(), Wanted: e.wanted, Live: e.live, Dials: e.dials, Lost: e.lost, Retries: e.retries,
		FirstDial: e.firstDial, LastDrained: e.lastDrain, Driven: e.driven, LastAnswered: e.answered, LastDelivered: e.arrived, Open: e.book.Open(), LastEvent: e.event, Tally: e.book.Tally(),
		Errors: e.counts.errors, Acks: e.counts.acks, Frames: e.counts.frames, Woke: e.counts.woke,
		Idle: time.Duration(e.idle), Run: time.Since(e.start), CPU: processCPU(), Heap: heap[0].Value.Uint64(),
		SendsPerSecond: e.sendRate, Problems: append([]string(nil), e.problems...),
		Losses: append([]string(nil), e.losses...), Failure: e.failure, Fatal: e.fatal,
		Visits: e.counts.visits, Heartbeats: e.counts.heartbeats, SentAway: e.counts.sentAway, Renewals: e.counts.renewals,
		Presences: e.counts.presences,
	}
}
