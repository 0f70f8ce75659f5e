package shard

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/rookery-im/rookery/persistence/raftlog"
)

// Machine is the state machine of a group. Its methods are called on the loop, from Set.Round.
type Machine interface {
	// Apply applies a committed entry and must not modify data. An error means that the
	// machine's state can no longer be trusted, and stops every group of the node.
	Apply(index, term uint64, data []byte) error
	// Lead reports that this replica leads the term and has applied everything committed in
	// earlier terms.
	Lead(term uint64)
	// Follow reports that leadership has ended. Proposals and reads in flight get no further
	// call.
	Follow()
	// Committed reports that the proposal is committed and applied.
	Committed(token uint64)
	// Dropped reports that the proposal is not in the log and never will be.
	Dropped(token uint64)
	// Confirmed reports that this replica was still the leader after Read was called, and has
	// applied everything committed by then.
	Confirmed(token uint64)
}

// Update is what one group adds to the log.
type Update = raftlog.Update

// Checkpoint is the state up to which a group's entries are in the store.
type Checkpoint = raftlog.Checkpoint

// Log is the log that all groups of a node share. After an error it stays broken until its
// owner repairs it, because a failed sync leaves the disk in an unknown state.
type Log interface {
	// Append writes the updates. They are not durable before Sync.
	Append([]Update) error
	// Sync makes durable what was appended before the call. It is called on
	// another goroutine while the disk is slow, but never while Append runs.
	Sync() error
	// Groups returns the groups that have a checkpoint, in ascending order.
	Groups() []uint32
	// Checkpoint returns a group's last saved checkpoint.
	Checkpoint(group uint32) (Checkpoint, bool)
	// SaveCheckpoints makes the checkpoints durable, in order. It is called on another
	// goroutine while Append and Sync go on.
	SaveCheckpoints([]Checkpoint) error
	// Storage is Raft's view of a group that has a checkpoint. One that reads a disk also
	// needs the methods Cached and Hold of raftlog.RaftGroup.
	Storage(group uint32) raft.Storage
}

// SegmentLog is the log on the disk.
type SegmentLog struct{ *raftlog.Log }

// Storage returns the group of the log.
func (l SegmentLog) Storage(group uint32) raft.Storage { return l.RaftGroup(group) }

// Store is where machines put their rows.
type Store interface {
	// Bytes returns the size of the live overlay.
	Bytes() int
	// Freeze starts a checkpoint. It returns false while one is running.
	Freeze() (Frozen, bool)
	// Thaw ends the checkpoint with the result of its Write.
	Thaw(Frozen, error)
}

// ErrStoreBroken means that the store cannot be written until the node restarts.
var ErrStoreBroken = errors.New("shard: the store is broken")

// Frozen is the read-only overlay that a checkpoint writes.
type Frozen interface {
	// Write returns when the rows are durable. It is called off the loop. A failed checkpoint
	// is retried unless the error wraps ErrStoreBroken.
	Write(context.Context) error
	// Spread, called before Write, lets Write take about that long.
	Spread(over time.Duration)
	// Expedite makes Write finish without pauses. It is called on the loop, possibly more than
	// once.
	Expedite()
}

// Work is a kind of work that runs off the loop.
type Work uint8

// The kinds of work.
const (
	WorkSync Work = iota
	WorkCheckpoint
	WorkSnapshot // a chunk is read or written
	WorkChange   // the log records an installed snapshot or a retired replica
	WorkErase    // unused rows are deleted
	WorkRead     // entries are read from the log
)

func (w Work) String() string {
	return [...]string{"sync", "checkpoint", "snapshot", "change", "erase", "read"}[w]
}

// Defaults of a Config.
const (
	DefaultElectionTicks   = 10
	DefaultHeartbeatTicks  = 3
	DefaultSlowSync        = 2 * time.Millisecond
	DefaultSyncWait        = 10 * time.Millisecond
	DefaultCheckpointBytes = 64 << 20
	DefaultCheckpointLog   = 256 << 20
	DefaultCheckpointEvery = time.Minute
	DefaultOverlayBound    = 256 << 20
	DefaultReads           = 4096
	DefaultTransfers       = 4
)

// InitialConfig is a new group's configuration: this node's replica id, and the node of each
// voter, this one included.
type InitialConfig struct {
	Replica  uint64
	Replicas map[uint64]string
}

// Config configures a Set. Log, Store, Machine and Post are required.
type Config struct {
	Log   Log
	Store Store
	// Node is this node's UUID.
	Node string
	// InitialGroups are created if the log does not have them yet. Every other group arrives
	// from another node as a snapshot.
	InitialGroups []uint32
	// Machine creates a replica's state machine, whose rows are in that version of the group's
	// key space. It is called from New, and on the loop when a snapshot is installed.
	Machine func(g *RaftGroup, version uint32) (Machine, error)
	// Retire, if set, is called when a machine is no longer used.
	Retire func(group uint32, m Machine)

	// OnLead, if set, is called after a machine's Lead.
	OnLead func(group uint32)

	// Send queues messages for the group's replica on that node, without blocking. It may lose
	// them. It may keep the messages but not the slice. Within a round it is called group by
	// group. It is nil if there are no other replicas.
	Send func(node string, group uint32, messages []*raftpb.Message)
	// Flush, if set, is called before the log is written. It sends the messages that Send has queued.
	Flush func()
	// FollowersMayLag selects the groups whose rows are read only on their leader. Their followers may
	// apply an entry up to a heartbeat interval late. The default is none.
	FollowersMayLag func(group uint32) bool
	// Post runs f on the loop soon, or returns false. A lost call only costs time: the next
	// Round finds the same work.
	Post func(f func()) bool
	// Rows is the source and destination of snapshots. SendSnapshot sends a message to another
	// node's Set.ReceiveSnapshot without blocking; messages to one node arrive in order or not
	// at all. Both are nil if there are no other replicas.
	Rows         Rows
	SendSnapshot func(node string, body []byte) error
	// Holders, if set, returns further nodes that are thought to hold a group. A replica that
	// missed its own removal may know no node that still holds it.
	Holders func(group uint32) []string
	// Transfers limits concurrent snapshots: outgoing ones per node, and incoming ones in
	// total.
	Transfers int
	// Bootstrap returns the configuration of one of the InitialGroups. The default is a single
	// voter on this node, with a random id.
	Bootstrap func(group uint32) (InitialConfig, error)
	// Now times syncs and checkpoints. Raft's clock is Set.Tick.
	Now func() time.Time
	// Offload replaces the Set's own goroutines in simulations. It may run the work before it
	// returns, later or never. At most one sync, one checkpoint, one change, one erasure,
	// one chunk per transfer and maxLogReads reads are outstanding at a time.
	Offload func(work Work, run func())

	// RunLoop runs the event loop on another goroutine while the loop's own goroutine is
	// blocked in a sync. It starts at the point after a Round, and returns between two rounds
	// soon after back returns true. If it is nil, a stalled sync blocks the loop.
	RunLoop func(back func() bool)

	ElectionTicks, HeartbeatTicks int
	// Standby delays the campaigns of this node's replicas. One may still win an election.
	Standby bool

	// SlowSync is the average sync time from which the committer syncs instead of the loop.
	// RunLoop is called once a sync on the loop has taken one to two times SyncWait, in real
	// time.
	SlowSync, SyncWait time.Duration
	// A checkpoint is due when the overlay reaches CheckpointBytes, when the log has grown by
	// CheckpointLog, or when CheckpointEvery has passed and something was applied.
	CheckpointBytes, CheckpointLog int
	CheckpointEvery                time.Duration
	// OverlayBound is the overlay size in bytes at which proposals are refused, because
	// checkpoints fail or fall behind. At twice that size, entries from other leaders are
	// dropped too.
	OverlayBound int
	// Reads limits the pending reads of one group.
	Reads int

	// OnLostEntries, if set, is called when a leader shows that the log lacks entries which this node
	// has confirmed. Its result is logged, and then Raft panics.
	OnLostEntries func(evidence string) error

	Logger  *slog.Logger
	Metrics *Metrics
}

func (c Config) withDefaults() Config {
	c.ElectionTicks = cmp.Or(c.ElectionTicks, DefaultElectionTicks)
	c.HeartbeatTicks = cmp.Or(c.HeartbeatTicks, DefaultHeartbeatTicks)
	c.CheckpointBytes = cmp.Or(c.CheckpointBytes, DefaultCheckpointBytes)
	c.CheckpointLog = cmp.Or(c.CheckpointLog, DefaultCheckpointLog)
	c.CheckpointEvery = cmp.Or(c.CheckpointEvery, DefaultCheckpointEvery)
	c.OverlayBound = cmp.Or(c.OverlayBound, DefaultOverlayBound)
	c.Reads = cmp.Or(c.Reads, DefaultReads)
	c.Transfers = cmp.Or(c.Transfers, DefaultTransfers)
	c.SlowSync = cmp.Or(c.SlowSync, DefaultSlowSync)
	c.SyncWait = cmp.Or(c.SyncWait, DefaultSyncWait)
	if c.Bootstrap == nil {
		c.Bootstrap = c.singleVoter
	}
	if c.Flush == nil {
		c.Flush = func() {}
	}
	if c.FollowersMayLag == nil {
		c.FollowersMayLag = func(uint32) bool { return false }
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	return c
}

// Validate reports every fault of the configuration, after applying defaults.
func (c Config) Validate() error {
	c = c.withDefaults()
	var errs []error
	need := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("shard: "+format, args...))
		}
	}
	need(c.Log != nil, "Log is required")
	need(c.Store != nil, "Store is required")
	need(c.Post != nil, "Post is required")
	need(c.Machine != nil, "Machine is required")
	need(c.HeartbeatTicks > 0, "HeartbeatTicks %d must be positive", c.HeartbeatTicks)
	need(c.ElectionTicks > c.HeartbeatTicks, "ElectionTicks %d must exceed HeartbeatTicks %d", c.ElectionTicks, c.HeartbeatTicks)
	need(c.SlowSync > 0 && c.SyncWait > 0, "SlowSync %v and SyncWait %v must be positive", c.SlowSync, c.SyncWait)
	need(c.CheckpointBytes > 0 && c.CheckpointLog > 0 && c.CheckpointEvery > 0, "checkpoint bounds must be positive")
	need(c.OverlayBound >= c.CheckpointBytes, "OverlayBound %d is below CheckpointBytes %d", c.OverlayBound, c.CheckpointBytes)
	need(c.Transfers > 0, "Transfers %d must be positive", c.Transfers)
	need(c.Reads > 0, "Reads %d must be positive", c.Reads)
	return errors.Join(errs...)
}

// singleVoter is the default Bootstrap.
func (c Config) singleVoter(uint32) (InitialConfig, error) {
	id := newReplica()
	return InitialConfig{id, map[uint64]string{id: c.Node}}, nil
}

// newReplica returns a random id for a new replica.
func newReplica() uint64 {
	var b [8]byte
	for {
		_, _ = rand.Read(b[:]) // it never fails
		id := binary.BigEndian.Uint64(b[:])
		if id != raft.None && id != raft.LocalAppendThread && id != raft.LocalApplyThread {
			return id
		}
	}
}
