package shard

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A new group starts as if entry 1 had been applied on every replica. Its first configuration
// is in no entry, so a replica that joins later needs a snapshot. It always gets one, because
// no log holds entry 1.
const firstIndex, firstTerm = 1, 1

// Shards returns the number of shards that this node created, or 0 for a new log. Group 0 is
// saved last, so an interrupted creation counts as none. The result has no meaning on a node
// that joined an existing cluster.
func Shards(logOf func(group uint32) Log) uint32 {
	if _, ok := logOf(0).Checkpoint(0); !ok {
		return 0
	}
	for n := uint32(0); ; n++ {
		if _, ok := logOf(n + 1).Checkpoint(n + 1); !ok {
			return n
		}
	}
}

// Create creates groups in a running Set that has none, as Config.InitialGroups does in a
// new Set. It waits for the disk.
func (s *Set) Create(groups []uint32) error {
	if len(s.config.Log.Groups()) > 0 {
		return errors.New("shard: cannot create groups in a log that has some")
	}
	s.config.InitialGroups = groups
	if err := s.openGroups(); err != nil {
		return err
	}
	return s.campaignSingletons()
}

// openGroups creates the initial groups, and opens all that the log has.
func (s *Set) openGroups() error {
	if err := bootstrap(&s.config); err != nil {
		return err
	}
	for _, id := range s.config.Log.Groups() {
		if err := open(s, id); err != nil {
			return err
		}
	}
	return nil
}

// bootstrap saves a first checkpoint for each of Config.InitialGroups that has none. It runs
// before anything else, because a replica id must never be forgotten.
func bootstrap(c *Config) error {
	var fresh []Checkpoint
	for _, id := range slices.Backward(slices.Sorted(slices.Values(c.InitialGroups))) {
		if _, ok := c.Log.Checkpoint(id); ok {
			continue
		}
		first, err := c.Bootstrap(id)
		if err != nil {
			return fmt.Errorf("shard: bootstrap group %d: %w", id, err)
		}
		cp, err := first.checkpoint(id)
		if err != nil {
			return fmt.Errorf("shard: bootstrap group %d: %w", id, err)
		}
		fresh = append(fresh, cp)
	}
	if len(fresh) == 0 {
		return nil
	}
	if err := c.Log.SaveCheckpoints(fresh); err != nil {
		return fmt.Errorf("shard: bootstrap %d groups: %w", len(fresh), err)
	}
	return nil
}

func (f InitialConfig) checkpoint(group uint32) (Checkpoint, error) {
	voters := slices.Sorted(maps.Keys(f.Replicas))
	if f.Replica == raft.None || !slices.Contains(voters, f.Replica) {
		return Checkpoint{}, fmt.Errorf("replica %x is not among the voters %x", f.Replica, voters)
	}
	data, err := descriptor{id: f.Replica, replicas: f.Replicas}.encode()
	return Checkpoint{
		Group: group, Index: firstIndex, Term: firstTerm, ConfState: &raftpb.ConfState{Voters: voters}, Data: data,
	}, err
}

// bootStorage is the log as Raft sees it, starting from the checkpoint.
type bootStorage struct {
	raft.Storage
	checkpoint Checkpoint
	desc       descriptor
}

// InitialState may be ahead of the stored hard state. The commit index is only written with
// later entries, but everything up to the checkpoint is known to be committed. A replica that
// installed a snapshot from a later term has not voted in that term.
func (s bootStorage) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	hs, _, err := s.Storage.InitialState()
	if err != nil {
		return nil, nil, fmt.Errorf("initial state: %w", err)
	}
	if raft.IsEmptyHardState(hs) {
		hs = &raftpb.HardState{Term: proto.Uint64(s.checkpoint.Term), Vote: proto.Uint64(raft.None), Commit: proto.Uint64(0)}
	}
	if hs.GetTerm() < s.desc.snapshotTerm {
		hs = &raftpb.HardState{Term: proto.Uint64(s.desc.snapshotTerm), Vote: proto.Uint64(raft.None), Commit: proto.Uint64(hs.GetCommit())}
	}
	if applied := max(s.checkpoint.Index, s.desc.ahead); hs.GetCommit() < applied {
		hs = &raftpb.HardState{Term: proto.Uint64(hs.GetTerm()), Vote: proto.Uint64(hs.GetVote()), Commit: proto.Uint64(applied)}
	}
	return hs, s.checkpoint.ConfState, nil
}

// Snapshot always fails, because snapshots are streamed outside Raft's messages
// (snapshot_send.go).
func (bootStorage) Snapshot() (*raftpb.Snapshot, error) {
	return nil, raft.ErrSnapshotTemporarilyUnavailable
}

// open adds a group to the Set at its checkpoint, unless this node's replica was removed.
func open(s *Set, id uint32) error {
	cp, ok := s.config.Log.Checkpoint(id)
	if !ok {
		return fmt.Errorf("shard: group %d has no checkpoint after bootstrap", id)
	}
	desc, err := decodeDescriptor(cp.Data, s.config.Node)
	if err != nil {
		return fmt.Errorf("shard: group %d: decode the checkpoint's replica descriptor: %w", id, err)
	}
	if desc.id == raft.None {
		s.retired[id] = desc
		return nil
	}
	g, err := openAt(s, id, cp)
	if err != nil {
		return err
	}
	if g.machine, err = s.config.Machine(g, desc.version); err != nil {
		return fmt.Errorf("shard: group %d: machine: %w", id, err)
	}
	s.add(g)
	return nil
}

// openAt starts a group that has applied everything up to cp. The caller sets its machine.
func openAt(s *Set, id uint32, cp Checkpoint) (g *RaftGroup, err error) {
	c := &s.config
	desc, err := decodeDescriptor(cp.Data, c.Node)
	if err != nil {
		return nil, fmt.Errorf("shard: group %d: decode the checkpoint's replica descriptor: %w", id, err)
	}
	storage := bootStorage{Storage: c.Log.Storage(id), checkpoint: cp, desc: desc}
	var log *loopStorage
	if disk, ok := storage.Storage.(diskStorage); ok {
		log = &loopStorage{diskStorage: disk, set: s, group: id}
		storage.Storage = log
	}
	hs, _, err := storage.InitialState()
	if err != nil {
		return nil, fmt.Errorf("shard: group %d: %w", id, err)
	}
	last, err := storage.LastIndex()
	if err != nil {
		return nil, fmt.Errorf("shard: group %d: last index: %w", id, err)
	}
	if last < hs.GetCommit() {
		return nil, fmt.Errorf("shard: group %d: the log ends at %d, before the commit index %d: it lost entries. Check the disk, then replace the node (docs/operators/cluster.md)", id, last, hs.GetCommit())
	}
	// Raft panics on a storage that contradicts itself. On a damaged disk that is
	// an error to report, not a bug.
	defer func() {
		if r := recover(); r != nil {
			g, err = nil, fmt.Errorf("shard: group %d: open: %v", id, r)
		}
	}()
	node, err := raft.NewRawNode(&raft.Config{
		ID:                        desc.id,
		ElectionTick:              c.ElectionTicks,
		HeartbeatTick:             c.HeartbeatTicks,
		Storage:                   storage,
		Applied:                   cp.Index,
		MaxSizePerMsg:             maxMessageBytes,
		MaxCommittedSizePerReady:  maxApplyBytes,
		MaxInflightMsgs:           maxInflight,
		MaxInflightBytes:          maxInflightBytes,
		CheckQuorum:               true,
		PreVote:                   true,
		ReadOnlyOption:            raft.ReadOnlySafe,
		DisableProposalForwarding: true,
		StepDownOnRemoval:         true,
		Logger:                    raftLogger{c.Logger.With("group", id), c.OnLostEntries},
	})
	if err != nil {
		return nil, fmt.Errorf("shard: group %d: open: %w", id, err)
	}
	peers := &peers{config: c, group: id, self: desc.id, listed: desc.replicas}
	return &RaftGroup{
		id: id, set: s, node: node, log: log, descriptor: desc, data: cp.Data,
		term: hs.GetTerm(), applied: cp.Index, appliedTerm: cp.Term, checkpointed: cp.Index,
		conf: cp.ConfState, reads: map[uint64][]uint64{},
		peers: peers, heartbeats: heartbeats{peers: peers}, clock: raftClock{node: node, config: c},
		catchUps: catchUps{group: id, log: log, sender: &s.sender, config: c},
	}, nil
}

// These limits bound what a follower is sent before it responds. The proposer bounds each
// batch, so a message carries one entry or a few small ones.
const (
	maxMessageBytes = 1 << 20
	maxApplyBytes   = 16 << 20 // loopStorage tells its callers apart by these two sizes
	maxInflight     = 128
	// maxInflightBytes keeps a follower that is catching up from saturating the peer link and
	// the loop.
	maxInflightBytes = 4 * maxMessageBytes
)
