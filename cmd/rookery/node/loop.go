package node

import (
	"errors"
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/transport/conns"
	"github.com/rookery-im/rookery/transport/frames"
	"github.com/rookery-im/rookery/transport/session"
	"github.com/rookery-im/rookery/transport/ws"
)

// The loop's periods.
const (
	raftTick  = 100 * time.Millisecond
	hostTick  = 10 * time.Millisecond // while a shard has lazy work
	quietTick = 100 * time.Millisecond
	sweepTick = 250 * time.Millisecond
	upkeep    = time.Hour

	// tickFor bounds the time that shards spend on timers in one round. After a
	// failover all of them have work at once, and it is spread over several rounds.
	tickFor = 2 * time.Millisecond
)

// idleTicks of Raft are made up for at once where nobody is here and all groups are
// quiescent: what an idle node costs is that it is woken. A heartbeat comes as often.
const idleTicks = shard.DefaultHeartbeatTicks

// After a start, after a failover and twice a day the rows of all users are read for
// deadlines that nothing in memory stands for. One user takes up to a quarter of a
// millisecond, and there may be a million: so it is done for a while at a time, and
// what everybody else feels of it is a 20th of the loop's time.
const (
	searchFor   = 500 * time.Microsecond
	searchPause = 10 * time.Millisecond
	searchRows  = 8 // of one shard between two looks at the clock
)

// helpedFrom so many connections to write to in a round, it pays to wake another thread. For
// fewer, as with some thousands of messages a second, it costs more than it takes off the loop.
const helpedFrom = 32

// run is the loop. It ends when stop is closed, or the node can no longer accept.
func (n *Node) run() {
	defer close(n.done)
	if n.cfg.OnLoop != nil {
		n.cfg.OnLoop()
	}
	for !n.ended() {
		n.round()
		n.finish()
	}
}

// standIn is the loop for the goroutine that waits for the disk, after its Round.
func (n *Node) standIn(back func() bool) {
	for n.finish(); !back() && n.failed.Load() == nil; n.finish() {
		n.round()
	}
}

// round hears everybody, and has what follows from it decided and written.
func (n *Node) round() {
	if err := n.conns.Poll(n.patience()); err != nil {
		n.fail(wrap("poll", err))
	}
	n.streams.Round()
	n.office.round()
	n.rest.round()
	n.due.now = time.Now()
	n.tick()
	n.router.deliver()
	for _, s := range n.here {
		s.Flush()
	}
	if n.set.Proposing() {
		for _, s := range n.here {
			s.Join()
		}
	}
	// Where the log is broken nothing is accepted any more, and the node
	// stays up to say so: see observe.
	_ = n.set.Round()
}

// finish tells everybody what came of it.
func (n *Node) finish() {
	n.courier.Flush()
	if !n.replayed {
		n.observe() // the round that ends the replay ends the wait as well
	}
	n.sessions.Flush()
	n.exchange.Flush() // what sessions begin again goes with the round
	n.conns.Flush()
	n.feel(time.Since(n.due.now))
}

// feel how long rounds take: the longest counts, and is forgotten by and by.
func (n *Node) feel(round time.Duration) { n.lag = max(round, n.lag-n.lag/256) }

func (n *Node) ended() bool {
	select {
	case <-n.stop:
		return true
	default:
		return n.failed.Load() != nil
	}
}

// timers are when what is done periodically was done last.
type timers struct {
	now, raft, host, sweep, search time.Time
	pace                           time.Duration // of the last tick of Raft
}

func (t *timers) over(last *time.Time, every time.Duration) bool {
	if t.now.Sub(*last) < every {
		return false
	}
	*last = t.now
	return true
}

func (n *Node) tick() {
	due := &n.due
	if late := due.now.Sub(due.raft); due.over(&due.raft, n.pace()) {
		beats := false
		for range max(1, min(late, due.pace)/raftTick) {
			n.set.Tick()
			beats = beats || n.set.Beats()
		}
		due.pace = n.pace()
		n.mover.round()
		n.cluster.tick(due.now)
		n.takeNumber()
		if beats {
			n.exchange.Along()
		}
		n.exchange.Tick()
	}
	every := quietTick
	if n.lazy() {
		every = hostTick
	}
	if n.ticked >= len(n.here) && due.over(&due.host, every) {
		n.ticked = 0
	}
	n.tickShards()
	if due.over(&due.sweep, sweepTick) {
		n.sessions.Sweep()
		n.heal(due.now)
		n.survey()
		n.observe()
	}
	every = raftTick
	if n.searching {
		every = searchPause
	}
	// Whoever waits for the node to be up waits for no search.
	if n.replayed && due.over(&due.search, every) {
		n.search()
	}
}

// tickShards goes on with those that have not ticked yet.
func (n *Node) tickShards() {
	for begin := time.Now(); n.ticked < len(n.here) && time.Since(begin) < tickFor; n.ticked++ {
		n.here[n.ticked].Tick()
	}
}

// pace is how often Raft's ticks are seen to.
func (n *Node) pace() time.Duration {
	if n.sessions.Len() == 0 && n.set.Quiescent() {
		return idleTicks * raftTick
	}
	return raftTick
}

// search goes on looking for deadlines, one shard after the other.
func (n *Node) search() {
	begin := time.Now()
	for through := 0; through < len(n.here); {
		if !n.here[n.searched%len(n.here)].Sweep(searchRows) {
			n.searched++
			through++
		}
		if time.Since(begin) >= searchFor {
			n.searching = true
			return
		}
	}
	n.searching = false
}

// patience is how long Poll may wait: not at all while there is work that
// needs no event, a lazy batch's time while one is open, and never past the next
// tick of Raft, however late the last event came.
func (n *Node) patience() time.Duration {
	if len(n.router.queue) > 0 || n.ticked < len(n.here) || n.set.Pending() {
		return 0
	}
	if n.sessions.Due() {
		return 0
	}
	pace := n.pace()
	wait := max(time.Millisecond, min(pace, time.Until(n.due.raft.Add(pace))))
	if n.searching {
		wait = min(wait, searchPause)
	}
	for _, s := range n.here {
		if s.Due() {
			return 0
		}
		if s.Pending() {
			wait = min(wait, hostTick)
		}
	}
	return wait
}

// lazy says whether a batch is open that is sent on its way in time.
func (n *Node) lazy() bool {
	return slices.ContainsFunc(n.here, (*host.Shard).Pending)
}

// observe keeps what other goroutines ask for.
func (n *Node) observe() {
	err := n.set.Err()
	if err == nil {
		err = n.cluster.err()
	}
	if err == nil && (n.stamps.Load() == nil || n.exchange.Unled() > 0) {
		// Whoever leads, here or elsewhere, has applied what came before.
		err = errNotLeading
	}
	serving := err == nil
	if err == nil {
		// It serves, but cannot for ever: better it is known while there is time.
		err = n.set.CheckpointErr()
	}
	if err == nil && n.leaving {
		err = errLeaving // nobody new should come
	}
	n.replayed = n.replayed || serving
	if !n.settled && n.set.Replayed() {
		n.settled = true
		n.store.Replayed()
	}
	n.readiness.Store(&readiness{err, time.Now()})
}

// handler is the connections' view of the sessions.
type handler struct{ n *Node }

func (h handler) Opened(id conns.ID, info conns.Info) {
	if h.n.stamps.Load() == nil {
		h.n.conns.Close(id, session.CloseUnavailable, errJoining.Error())
		return
	}
	enc := frames.JSON
	if info.Subprotocol == ws.Protobuf {
		enc = frames.Protobuf
	}
	h.n.sessions.Opened(h.n.stamp.Connection(uint64(id)), enc, info.Token)
	h.n.conns.SetDeadline(id, time.Now().Add(h.n.cfg.HelloTimeout), session.CloseUnauthenticated)
}

func (h handler) Message(id conns.ID, op conns.Opcode, data []byte) {
	enc := frames.JSON
	if op == ws.Binary {
		enc = frames.Protobuf
	}
	h.n.sessions.Message(h.n.stamp.Connection(uint64(id)), enc, data)
}

func (h handler) Drained(id conns.ID) { h.n.sessions.Drained(h.n.stamp.Connection(uint64(id))) }

func (h handler) Closed(id conns.ID, _ uint16, err error) {
	select {
	case <-h.n.done: // nobody is left who could be told of the session's end
		return
	default:
	}
	conn := h.n.stamp.Connection(uint64(id))
	if errors.Is(err, conns.ErrUnfinished) {
		h.n.sessions.Wasted(conn)
	}
	h.n.sessions.Closed(conn)
}
