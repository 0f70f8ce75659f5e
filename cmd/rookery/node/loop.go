package node

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/cluster/shard"
)

// The loop's periods.
const (
	raftTick         = 100 * time.Millisecond
	hostTick         = 10 * time.Millisecond // while a shard has an open batch
	quietTick        = 100 * time.Millisecond
	sweepTick        = 250 * time.Millisecond
	maintenanceEvery = time.Hour

	// tickFor bounds the time that shards spend on timers in one round. After a
	// failover they all have work at once, which is then spread over several rounds.
	tickFor = 2 * time.Millisecond
)

// idleTicks is how many Raft ticks run at once while there are no sessions and all
// groups are quiescent, because wake-ups are the main cost of an idle node. It
// equals the heartbeat interval.
const idleTicks = shard.DefaultHeartbeatTicks

// After a start, after a failover and twice a day, each shard scans its users' rows
// for deadlines that are not in memory. One user takes up to 0.25 ms and there may
// be a million, so the scan runs in slices that take a 20th of the loop's time.
const (
	scanFor   = 500 * time.Microsecond
	scanPause = 10 * time.Millisecond
	scanRows  = 8 // rows of one shard between two clock readings
)

// offloadWritesFrom is the number of connections to write in one round from which a
// second thread pays off. Below it, waking that thread costs more than it saves.
const offloadWritesFrom = 32

// run is the event loop. It ends when stop is closed or the node fails.
func (n *Node) run() {
	defer close(n.done)
	for !n.ended() {
		n.round()
		n.finish()
	}
}

// runLoopUntil is the loop handoff: it runs the loop on another goroutine while a
// slow sync blocks the first.
func (n *Node) runLoopUntil(back func() bool) {
	for n.finish(); !back() && n.failed.Load() == nil; n.finish() {
		n.round()
	}
}

// round reads all input, processes it and writes the log.
func (n *Node) round() {
	if err := n.conns.Poll(n.pollTimeout()); err != nil {
		n.fail(wrap("poll", err))
	}
	n.streams.Round()
	n.mux.Dispatch()
	n.requests.DropCanceled()
	if !n.light() {
		n.readers.Finish()
	}
	n.due.now = time.Now()
	n.tick()
	n.shards.Relay().Deliver(n.router)
	for _, s := range n.hosts {
		s.Flush()
	}
	if n.replicas.Proposing() {
		for _, s := range n.hosts {
			s.Join()
		}
	}
	// If the log is broken, the node refuses writes but stays up to report it:
	// see updateReadiness.
	_ = n.replicas.Round()
}

// finish sends the round's output to peers and clients.
func (n *Node) finish() {
	n.raftOut.Flush()
	if !n.served {
		n.updateReadiness() // become ready in the round that finishes the replay
	}
	n.sessions.Flush()
	n.router.Flush() // after the sessions, so that their retries leave in this round
	n.conns.Flush()
	n.lag = max(time.Since(n.due.now), n.lag-n.lag/256) // a decaying maximum
}

func (n *Node) ended() bool {
	select {
	case <-n.stop:
		return true
	default:
		return n.failed.Load() != nil
	}
}

// timers holds when each periodic task last ran.
type timers struct {
	now, raft, host, sweep, scan time.Time
	pace                         time.Duration // the Raft tick interval when it last ticked
}

func (t *timers) elapsed(last *time.Time, every time.Duration) bool {
	if t.now.Sub(*last) < every {
		return false
	}
	*last = t.now
	return true
}

func (n *Node) tick() {
	due := &n.due
	if late := due.now.Sub(due.raft); due.elapsed(&due.raft, n.tickInterval()) {
		beats := false
		for range max(1, min(late, due.pace)/raftTick) {
			n.replicas.Tick()
			beats = beats || n.replicas.HeartbeatTick()
		}
		due.pace = n.tickInterval()
		n.rebalancer.Tick(n.agent.View())
		n.agent.Tick(due.now)
		n.startRouting()
		if beats {
			n.router.Piggyback()
		}
		n.router.Tick()
	}
	every := quietTick
	if n.batchOpen() {
		every = hostTick
	}
	if n.ticked >= len(n.hosts) && due.elapsed(&due.host, every) {
		n.ticked = 0
	}
	n.tickShards()
	if due.elapsed(&due.sweep, sweepTick) {
		n.sessions.Sweep()
		n.repairer.Tick(due.now)
		n.publishLiveNodes()
		n.updateReadiness()
	}
	every = raftTick
	if n.scanning {
		every = scanPause
	}
	// Scans must not delay the start.
	if n.served && due.elapsed(&due.scan, every) {
		n.scanDeadlines()
	}
}

// tickShards continues with the shards that have not had the current tick.
func (n *Node) tickShards() {
	for begin := time.Now(); n.ticked < len(n.hosts) && time.Since(begin) < tickFor; n.ticked++ {
		n.hosts[n.ticked].Tick()
	}
}

// tickInterval returns how often the loop runs Raft's ticks.
func (n *Node) tickInterval() time.Duration {
	if n.sessions.Len() == 0 && n.replicas.Quiescent() {
		return idleTicks * raftTick
	}
	return raftTick
}

// scanDeadlines continues the deadline scan, one shard after another.
func (n *Node) scanDeadlines() {
	begin := time.Now()
	for finished := 0; finished < len(n.hosts); {
		if !n.hosts[n.scanned%len(n.hosts)].Sweep(scanRows) {
			n.scanned++
			finished++
		}
		if time.Since(begin) >= scanFor {
			n.scanning = true
			return
		}
	}
	n.scanning = false
}

// pollTimeout returns how long Poll may block: not at all if work is pending,
// briefly while a batch is open, and never past the next Raft tick.
func (n *Node) pollTimeout() time.Duration {
	if n.shards.Relay().Pending() || n.ticked < len(n.hosts) || n.replicas.Pending() {
		return 0
	}
	if n.sessions.Due() {
		return 0
	}
	pace := n.tickInterval()
	wait := max(time.Millisecond, min(pace, time.Until(n.due.raft.Add(pace))))
	if n.scanning {
		wait = min(wait, scanPause)
	}
	for _, s := range n.hosts {
		if s.Due() {
			return 0
		}
		if s.Pending() {
			wait = min(wait, hostTick)
		}
	}
	return wait
}

// batchOpen reports whether a shard has a batch that waits for its timer.
func (n *Node) batchOpen() bool {
	return slices.ContainsFunc(n.hosts, (*host.Shard).Pending)
}

// updateReadiness publishes the result of Ready for other goroutines.
func (n *Node) updateReadiness() {
	err := n.replicas.Err()
	if err == nil {
		err = n.agent.Ready()
	}
	leaderless := n.router.Leaderless()
	partial := err == nil && n.sharedIDPrefix.Load() != nil && leaderless < int(n.shardCount.Load()) && !n.agent.Leaving()
	if err == nil && (n.sharedIDPrefix.Load() == nil || leaderless > 0) {
		// A shard that has a leader, on any node, has also replayed its log.
		err = errNotLeading
	}
	serving := err == nil
	if err == nil {
		// The node still serves, but will have to stop: report it early.
		err = n.replicas.CheckpointErr()
	}
	if err == nil && n.agent.Leaving() {
		err = errLeaving // send no new clients here
	}
	if serving && !n.served {
		n.warnOfWebhookLevel()
	}
	n.served = n.served || serving
	if !n.replayed && !n.light() && n.replicas.Replayed() {
		n.replayed = true
		n.store.Replayed()
	}
	n.readiness.Store(&readiness{err, partial, time.Now()})
}
