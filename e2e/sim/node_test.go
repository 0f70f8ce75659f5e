package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/cluster/clock"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/rebalance"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/persistence/mailbox"
	"github.com/rookery-im/rookery/persistence/raftlog"
	"github.com/rookery-im/rookery/persistence/raftlog/faultdisk"
	"github.com/rookery-im/rookery/transport/session"
)

// The periods of a node's loop, as node has them.
const (
	raftTick  = 100 * millisecond
	hostTick  = 50 * millisecond
	quietTick = 100 * millisecond
	sweepTick = 250 * millisecond
	moveTick  = 200 * millisecond
)

// node is a process and its machine: the disk, the clock.
type node struct {
	world     *world
	number    int
	name      string // its UUID
	founder   bool   // it was there when the cluster began
	retired   bool   // it is to leave the cluster, or to be removed
	gone      bool   // for good
	replaced  bool   // by a node with another disk
	replacing bool   // it is removed when that one begins

	// of the machine
	disk    *faultdisk.Disk
	rows    *rows
	belongs bool   // it has been admitted
	kept    []byte // the view of the cluster
	skew    int64  // milliseconds that its wall clock is ahead
	slow    micros
	cpuWait micros // the CPU wait that the node reports while it is starved of CPU time
	// ahead: rows on the disk may be ahead of the log up to this index, per
	// shard, because a checkpoint that was not recorded wrote some.
	ahead map[uint32]uint64

	// of the process
	up, paused  bool
	incarnation int
	log         *raftlog.Log
	durable     *durable
	set         *shard.Set
	raftOut     *shard.Batcher
	system      *host.System
	shards      map[uint32]*replica
	order       []*replica
	clock       *clock.Clock // nil unless the theme is oneMistake
	routing     *routing
	agent       *agent
	knew        uint64             // version of the view, at the last look
	sessions    []*session.Gateway // by loop
	sockets     *sockets
	inbox       []func()
	checkpoint  func() // the job that writes the checkpoint under way, or nil
	wakeAt      micros // when the loop wakes; 0: not set
	raft, host  micros // next ticks
	sweep       micros
	moves       micros
	syncBegan   micros // start of the sync that is about to finish; see diskClock
	lately      lately
	drain       *drain                // nil unless it drains
	rebalancer  *rebalance.Rebalancer // only in runs with drains
}

func newNode(w *world, number int) *node {
	n := &node{world: w, number: number, name: fmt.Sprintf("00000000-0000-4000-8000-%012d", number), disk: faultdisk.New(w.seed<<8 + uint64(number)), rows: newRows(), ahead: map[uint32]uint64{}}
	return n
}

func (n *node) String() string { return fmt.Sprintf("n%d", n.number) }

// start the process on what the disk holds.
func (n *node) start() {
	w := n.world
	n.up, n.paused, n.wakeAt, n.inbox = true, false, 0, nil
	n.incarnation++
	n.raft, n.host, n.sweep, n.moves, n.knew = 0, 0, 0, 0, 0
	w.note(n.number, "starts, incarnation %d", n.incarnation)
	if err := n.open(); err != nil {
		w.fault("n%d does not start: %w", n.number, err)
		return
	}
	w.net.began(n)
	n.awoke()
	n.wake(w.now)
}

func (n *node) open() (err error) {
	w := n.world
	if n.log, err = raftlog.Open(raftlog.Config{
		Disk: n.disk, SegmentBytes: 32 << 10, TailBytes: 64 << 10, GroupTailBytes: 16 << 10, RetainBytes: 33 << 10,
		Spawn: func(f func()) { f() }, Metrics: w.fence.metrics.raftlog,
	}); err != nil {
		return err
	}
	n.durable = newDurable(n, n.log)
	n.shards, n.order = map[uint32]*replica{}, nil
	n.sockets = newSockets(n)
	n.clock = n.newClock()
	n.routing = newRouting(n)
	n.agent = newAgent(n)
	n.rows.began = func() {
		for _, r := range n.order {
			r.frozenAt = r.group.Applied()
		}
	}
	if n.system != nil {
		n.system.Close()
	}
	n.system = host.NewSystem()
	n.raftOut = shard.NewBatcher(0, 0, n.sendBatch)
	var found []uint32
	for group, members := range w.places {
		if n.founder && slices.Contains(members, uint64(n.number)) {
			found = append(found, uint32(group))
		}
	}
	if n.set, err = shard.New(shard.Config{
		Log: n.durable, Store: n.rows, Node: n.name, InitialGroups: found, Post: func(f func()) bool { n.post(f); return true },
		Machine: func(g *shard.RaftGroup, version uint32) (shard.Machine, error) {
			r, err := newReplica(n, g, version)
			if err != nil {
				return nil, err
			}
			n.shards[r.shard] = r
			n.order = append(n.order, r)
			n.durable.opened(r.shard, g.Replica())
			return r, nil
		},
		Bootstrap: n.bootstrap, Send: n.send, Rows: snapshots{n.rows}, SendSnapshot: n.ship, Retire: n.retire, OnLead: func(id uint32) { n.routing.port(id).BecameLeader(id) }, Holders: func(id uint32) []string { return wanted(n.agent.view, id) }, Now: n.diskClock, Offload: n.offload,
		CheckpointEvery: 1500 * time.Millisecond,
		Metrics:         w.fence.metrics.shard,
		FollowersMayLag: func(group uint32) bool { return group != placement.Control },
		Standby:         n.isStandby(),
	}); err != nil {
		return err
	}
	return n.openSessions()
}

// replicaID names a node's replica of a group. It is as long as a random one.
func replicaID(node int, group uint32) uint64 { return 1<<62 | uint64(node)<<16 | uint64(group) }

func (n *node) bootstrap(group uint32) (shard.InitialConfig, error) {
	first := shard.InitialConfig{Replica: replicaID(n.number, group), Replicas: map[uint64]string{}}
	for _, m := range n.world.places[group] {
		first.Replicas[replicaID(int(m), group)] = n.world.nodes[m].name
	}
	return first, nil
}

// send gives each message a batch of its own, so that each can be lost or overtaken.
func (n *node) send(node string, group uint32, messages []*raftpb.Message) {
	for i := range messages {
		n.raftOut.Add(node, group, messages[i:i+1])
		n.raftOut.Flush()
	}
}

func (n *node) sendBatch(node string, batch []byte) {
	w, to := n.world, n.world.named[node]
	w.census.count(work{raftMessages: 1, bytes: float64(len(batch[1:]))})
	w.net.loose(n.number, to.number, func() {
		if err := to.set.ReceiveRaft(n.name, batch[1:]); err != nil {
			w.fault("%w", err)
		}
	})
}

// offload has the disk do its work, in its own time.
func (n *node) offload(work shard.Work, run func()) {
	w := n.world
	incarnation := n.incarnation
	takes, began := n.slow, w.now
	switch {
	case work == shard.WorkCheckpoint:
		takes += w.between(5*millisecond, 400*millisecond)
		n.checkpoint = run
	case w.census != nil:
		takes = w.census.syncTime
	case n.slow == 0 && !w.chance(4):
		w.stats.syncs++
		run() // as fast as makes no difference
		return
	default:
		takes += w.between(100*microsecond, 4*millisecond)
	}
	w.after(takes, func() {
		if n.up && n.incarnation == incarnation {
			if work == shard.WorkCheckpoint {
				w.stats.checkpoints++
				n.checkpoint = nil
				n.note("checkpoint is written")
			} else {
				w.stats.syncs++
				n.syncBegan = began
			}
			run()
		}
	})
}

// diskClock is the clock of the node's Raft groups. A simulated sync runs all its code at the moment when it finishes. So
// that the sync still appears to take time, its first call of diskClock returns the time at which the sync began.
func (n *node) diskClock() time.Time {
	now := n.world.mono()
	if n.syncBegan != 0 {
		now, n.syncBegan = now.Add(time.Duration(n.syncBegan-n.world.now)*time.Microsecond), 0
	}
	return now
}

func (n *node) note(format string, args ...any) { n.world.note(n.number, format, args...) }

// post has the loop do something.
func (n *node) post(do func()) {
	if !n.up {
		return
	}
	n.inbox = append(n.inbox, do)
	n.wake(n.world.now + 20*microsecond)
}

// wake the loop at a time, at the latest.
func (n *node) wake(at micros) {
	if n.wakeAt != 0 && n.wakeAt <= at {
		return
	}
	n.wakeAt = at
	incarnation := n.incarnation
	n.world.at(at, func() {
		if n.up && n.incarnation == incarnation && n.wakeAt == at {
			n.wakeAt = 0
			if !n.paused {
				n.round()
			}
		}
	})
}

// round is one pass of the loop.
func (n *node) round() {
	// As much of it as a poll brings at once.
	some := min(len(n.inbox), 1+n.world.random.IntN(24))
	if c := n.world.census; c != nil {
		some = len(n.inbox)
		c.rounds++
	}
	inbox := n.inbox[:some:some]
	n.inbox = n.inbox[some:]
	for _, do := range inbox {
		do()
	}
	n.dispatch()
	n.tick()
	n.routing.deliver()
	for _, r := range n.order {
		if r.host != nil {
			r.host.Flush()
		}
	}
	if n.set.Proposing() {
		for _, r := range n.order {
			if r.host != nil {
				r.host.Join(n.latest())
			}
		}
	}
	if err := n.set.Round(); err != nil && !errors.Is(err, shard.ErrLog) {
		n.world.fault("n%d stops accepting: %w", n.number, err)
		return
	}
	for i, g := range n.sessions {
		g.Flush()
		n.routing.hub.Port(i).Flush()
	}
	n.sockets.flush()
	n.wake(n.world.now + n.patience())
}

func (n *node) tick() {
	now := n.world.now
	over := func(next *micros, every micros) bool {
		if now < *next {
			return false
		}
		*next = now + every
		return true
	}
	if over(&n.raft, raftTick) {
		n.set.Tick()
		if n.set.HeartbeatTick() {
			n.routing.exchange.Piggyback()
		}
		for i := range n.loops() {
			n.routing.hub.Port(i).Tick()
		}
		n.routing.exchange.Tick()
		n.agent.tick()
	}
	if over(&n.host, hostTick) {
		for _, r := range n.order {
			if r.host != nil {
				r.host.Tick()
			}
		}
	}
	if over(&n.sweep, sweepTick) {
		for _, g := range n.sessions {
			g.Sweep()
		}
	}
	if over(&n.moves, moveTick) && n.world.crowd == nil { // a crowd's leader changes once
		n.move()
	}
}

func (n *node) patience() micros {
	if len(n.routing.mail) > 0 || n.set.Pending() || len(n.inbox) > 0 || n.loopDue() {
		return 30 * microsecond
	}
	wait := quietTick
	for _, r := range n.order {
		if r.host == nil {
			continue
		}
		if untilFlush, ok := r.host.NextFlush(n.latest()); ok {
			wait = min(wait, hostTick, max(30*microsecond, untilFlush.Microseconds()))
		}
	}
	return min(wait, max(n.raft-n.world.now, millisecond))
}

// pause stops the loop, as SIGSTOP does: the machine goes on.
func (n *node) pause() {
	n.paused = true
	n.note("is paused")
	n.world.stats.pauses++
}

func (n *node) resume() {
	if n.up && n.paused {
		n.note("goes on")
		n.paused, n.wakeAt = false, 0
		n.awoke()
		n.world.bounds.caughtUp(n)
		n.wake(n.world.now)
	}
}

// end is how a process ends.
type end uint8

const (
	killed   end = iota // what was written stays
	powerCut            // what was not synced may go, by pages or sectors
)

func (e end) String() string { return [...]string{"killed", "without power"}[e] }

// crash ends the process.
func (n *node) crash(how end) {
	if !n.up {
		return
	}
	w := n.world
	n.note("is %v", how)
	w.stats.crashes++
	n.up, n.drain, n.rebalancer = false, nil, nil
	for _, r := range n.order {
		n.ahead[r.shard] = max(n.ahead[r.shard], r.frozenAt)
		w.fence.over(n, r)
	}
	if n.checkpoint != nil && w.chance(2) {
		n.rows.crashing = true
		n.checkpoint()
	}
	n.checkpoint = nil
	if how == killed {
		n.disk.Kill()
	} else {
		n.disk.PowerCut([...]faultdisk.Keep{faultdisk.Nothing, faultdisk.Nothing, faultdisk.Some, faultdisk.Pages}[w.random.IntN(4)])
	}
	n.rows = n.rows.crash()
	n.sockets.crash(how)
	w.net.ended(n, how)
	n.log, n.set, n.shards, n.order = nil, nil, map[uint32]*replica{}, nil
}

// replica is this node's replica of a shard: what stands between the group and
// the shard's actors, and sees all that passes.
type replica struct {
	node    *node
	shard   uint32
	machine shard.Machine // one of the next two
	host    *host.Shard
	control *control.Control // of group 0
	group   *shard.RaftGroup
	space   shard.KeySpace // of its rows

	term      uint64 // that it leads; 0 while it does not
	starting  bool   // its host reads the rows that it needs to lead
	releasing bool   // a commit or a confirmation is being told
	frozenAt  uint64 // applied index when the last checkpoint was begun
	token     uint64 // in flight; 0: nothing
	read      bool   // it is a read
	asked     uint64 // of a read: what anybody had applied when it was asked
	data      []byte // of a proposal
	applied   []byte // the last batch
	first     bool   // it is the first to apply what it does now
	last      []byte // the last batch that was proposed
	ghost     uint64 // token of an entry that comes up again; 0: none
	changes   uint64 // of the configuration that were looked at, and one
}

func newReplica(n *node, g *shard.RaftGroup, version uint32) (*replica, error) {
	id := g.ID()
	r := &replica{node: n, shard: id, group: g, space: shard.KeySpace{Group: id, Version: version}}
	w := n.world
	if id == placement.Control {
		return r, n.agent.open(r, g, version)
	}
	var err error
	r.host, err = host.New(host.Config{
		Shard: id, Space: mailbox.Space{Shard: id, Version: version}, System: n.system, Store: unreadable{n.rows, w}, Gateway: shardGateway{r}, Router: router{n.routing},
		ShardOf: w.shardOf, Log: w.hostLog(),
		Loader: loader{r}, OnLead: r.started, Cache: cache{n.rows, w}, Kinds: n.kinds(), Level: n.level, History: w.retention,
		Started: n.latest(), Now: r.now, Expiry: n.expiry, MayLead: n.settled, Fail: func(err error) { w.fault("n%d: %w", n.number, err) }, Idle: w.idleTime(),
		Metrics: w.fence.metrics.host, KnowsSessions: func(shard uint32) bool { return n.routing.hub.KnowsSessions(shard) },
		Nodes: n.routing.output(id), Jobs: w.crowd.jobRunner(), Webhooks: w.crowd.webhooks(),
	})
	if err == nil {
		r.host.Bind(r)
	}
	r.machine = r.host
	return r, err
}

func (r *replica) started(id uint32) {
	r.starting = false
	r.node.routing.port(id).BecameLeader(id)
}

// unreadable is the store as a host has it, which must leave all reads to its cache and its loader.
type unreadable struct {
	*rows
	world *world
}

func (u unreadable) Scan(prefix, _ []byte, _ func(_, _ []byte) bool) error {
	u.world.fault("the loop scans the store at %q", prefix)
	return nil
}

func (u unreadable) Get(key []byte) ([]byte, bool, error) {
	u.world.fault("the loop reads %q from the store", key)
	return u.rows.Get(key)
}

// cache lacks rows at random, so that steps and queries move to the loader at any of their reads.
type cache struct {
	rows  *rows
	world *world
}

var errUncached = errors.New("not in the cache")

func (c cache) Has(prefix []byte) bool { return !c.world.crowd.lacks(prefix) && !c.world.mishap(2) }
func (cache) Forget([]byte)            {}

func (c cache) Get(key []byte) ([]byte, bool, error) {
	if c.world.mishap(8) {
		return nil, false, errUncached
	}
	return c.rows.Get(key)
}

func (c cache) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	if c.world.mishap(4) {
		return errUncached
	}
	return c.rows.Scan(prefix, from, fn)
}

// loader ends its reads after a delay, in any order.
type loader struct{ *replica }

// Busy implements host.Loader. Sends are refused while the loader is busy. Busy is always false in the sick-node scenarios,
// because their checks would blame those refusals on the sick node.
func (l loader) Busy() bool {
	w := l.node.world
	return !w.healed && w.theme != sickNode && w.chance(16)
}

// Read implements host.Loader.
func (l loader) Read(_ []byte, _ bool, work func(host.Reader), done func()) {
	n, w := l.node, l.node.world
	incarnation, released := n.incarnation, l.releasing
	work(n.rows)
	w.after(n.slow+w.crowd.load()+w.between(10*microsecond, 20*millisecond), func() {
		if n.up && n.incarnation == incarnation {
			n.post(func() {
				l.releasing = released // the answer of a query follows its commit late
				done()
				l.releasing = false
			})
		}
	})
}

// leads says whether its machine leads, and in which term.
func (r *replica) leads() (term uint64, leads bool) {
	if r.control != nil {
		return r.term, r.control.Leads()
	}
	return r.host.Term(), r.host.Leading()
}

func (w *world) shardOf(id string) uint32 { return placement.ShardOf(id, uint32(w.shape.shards)) }

// each replica of a group that lives.
func (w *world) each(shard uint32) (list []*replica) {
	for _, n := range w.nodes[1:] {
		if r := n.shards[shard]; n.up && r != nil {
			list = append(list, r)
		}
	}
	return list
}

func sorted[V any](m map[uint32]V) []uint32 { return slices.Sorted(maps.Keys(m)) }
