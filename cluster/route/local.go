package route

import (
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// Shard hosts the actors of one shard on this node. It is implemented by
// host.Shard, which documents the methods.
type Shard interface {
	Term() uint64
	Leading() bool
	Tell(user string, in nodepb.Input) error
	EvictSessions(stale func(conn Conn) bool)
	SessionsEvicted() bool

	TakeStep(src uint32, number uint64, step *storepb.Step) error
	TakeConfirm(dst uint32, number uint64)
	TakeResend(dst uint32, from uint64)
	TakePosted(src uint32, step *storepb.Step)
	TakeEarlyConfirm(step *storepb.Step)
}

// ShardTable holds the shards that have a replica on this node. It implements
// LocalShards and belongs to the loop.
type ShardTable struct {
	shards map[uint32]Shard
	relay  Relay
}

// NewShardTable returns an empty table.
func NewShardTable() *ShardTable {
	shards := map[uint32]Shard{}
	return &ShardTable{shards: shards, relay: Relay{shards: shards}}
}

// Add adds or replaces a shard.
func (t *ShardTable) Add(id uint32, s Shard) { t.shards[id] = s }

// Remove removes a shard.
func (t *ShardTable) Remove(id uint32) { delete(t.shards, id) }

// Relay returns the queue for messages between shards.
func (t *ShardTable) Relay() *Relay { return &t.relay }

// Leads implements LocalShards.
func (t *ShardTable) Leads(shard uint32) (term uint64, leads bool) {
	s := t.shards[shard]
	if s == nil {
		return 0, false
	}
	return s.Term(), s.Leading()
}

// Tell implements LocalShards.
func (t *ShardTable) Tell(shard uint32, user string, in nodepb.Input) error {
	return t.shards[shard].Tell(user, in)
}

// Receive implements LocalShards.
func (t *ShardTable) Receive(m *wirepb.RelayMessage) { t.relay.receive(m) }

// EvictStale implements LocalShards.
func (t *ShardTable) EvictStale(stale func(conn Conn) bool) {
	for _, s := range t.shards {
		s.EvictSessions(stale)
	}
}

// Evicted implements LocalShards.
func (t *ShardTable) Evicted() bool {
	for _, s := range t.shards {
		if !s.SessionsEvicted() {
			return false
		}
	}
	return true
}
