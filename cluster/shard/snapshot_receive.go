package shard

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	shardpb "github.com/rookery-im/rookery/proto/rookery/shard/v1"
)

// incoming is a snapshot that is being loaded.
type incoming struct {
	// immutable
	node    string
	message *shardpb.SnapshotMessage // the offer
	offer   *shardpb.Offer
	conf    *raftpb.ConfState
	space   KeySpace
	load    Load

	// owned by the loop
	writing   bool // a job is using load
	queue     []*shardpb.Chunk
	received  uint64 // chunks received
	written   uint64 // chunks written
	idleTicks int    // ticks since the last progress
	ended     bool   // aborted, or queued for installing
}

// handleOffer responds to a leader's snapshot offer.
func (s *Set) handleOffer(node string, p *shardpb.SnapshotMessage, o *shardpb.Offer) {
	verdict, index := s.evaluateOffer(node, p, o)
	version := s.retired[p.GetGroup()].version
	if g := s.groups[p.GetGroup()]; g != nil {
		version = max(version, g.version)
	}
	if verdict == shardpb.Verdict_VERDICT_WANTED && !s.receiver.accept(node, p, o, version) {
		verdict = shardpb.Verdict_VERDICT_BUSY
	}
	s.config.sendSnapshot(node, &shardpb.SnapshotMessage{Group: p.GetGroup(), Replica: p.GetReplica(), Transfer: p.GetTransfer(), Body: &shardpb.SnapshotMessage_Response{
		Response: &shardpb.OfferResponse{Verdict: verdict, Index: index},
	}})
}

func (s *Set) evaluateOffer(node string, p *shardpb.SnapshotMessage, o *shardpb.Offer) (shardpb.Verdict, uint64) {
	const busy, retired = shardpb.Verdict_VERDICT_BUSY, shardpb.Verdict_VERDICT_RETIRED
	g := s.groups[p.GetGroup()]
	if s.isRetired(p.GetGroup(), p.GetReplica()) {
		return retired, 0
	}
	if s.err != nil || s.config.Rows == nil || s.changePending(p.GetGroup()) || p.GetReplica() == 0 || o.GetIndex() == 0 {
		return busy, 0
	}
	if g != nil {
		if g.Replica() != p.GetReplica() {
			// The leader expects a different replica on this node: ask whether ours was
			// removed.
			s.config.sendSnapshot(node, &shardpb.SnapshotMessage{Group: g.id, Replica: g.Replica(), Body: &shardpb.SnapshotMessage_Query{Query: &shardpb.Query{}}})
			return busy, 0
		}
		switch {
		case g.applied+1 >= o.GetFirst() || g.applied >= o.GetIndex():
			return shardpb.Verdict_VERDICT_NEEDS_NOTHING, g.applied
		case g.hasEntry(o.GetFirst()-1, o.GetBeforeTerm()):
			if s.syncing { // the entry may not be durable yet, and the response would claim that it is
				return busy, 0
			}
			return shardpb.Verdict_VERDICT_NEEDS_NOTHING, o.GetFirst() - 1
		case o.GetTerm() < g.term || g.role != Follower:
			return busy, 0
		}
	}
	if in := s.receiver.loading(p.GetGroup()); in != nil && (in.offer.GetTerm() > o.GetTerm()) {
		return busy, 0
	}
	return shardpb.Verdict_VERDICT_WANTED, 0
}

// hasEntry reports whether the log has that entry. The log's length is not enough: its tail
// may never have been committed.
func (g *RaftGroup) hasEntry(index, term uint64) bool {
	at, err := g.set.config.Log.Storage(g.id).Term(index)
	return err == nil && term != 0 && at == term
}

// snapshotReceiver loads the snapshots that the Set has accepted, each into a new key space.
type snapshotReceiver struct {
	config     *Config
	background *background
	checkpoint *checkpointer
	spaces     *keySpaces
	loaded     func(*incoming) // takes a snapshot whose rows are all on disk
	transfers  []*incoming
}

// accept starts loading a snapshot into a key space above that version, or returns false if it cannot.
func (r *snapshotReceiver) accept(node string, p *shardpb.SnapshotMessage, o *shardpb.Offer, version uint32) bool {
	if old := r.loading(p.GetGroup()); old != nil {
		r.abort(old) // its sender has given up or been deposed
	}
	silent := slices.IndexFunc(r.transfers, func(in *incoming) bool { return in.idleTicks > slotElections*r.config.ElectionTicks && !in.writing })
	if silent >= 0 && len(r.transfers) >= r.config.Transfers {
		r.abort(r.transfers[silent])
	}
	conf := &raftpb.ConfState{}
	if len(r.transfers) >= r.config.Transfers || proto.Unmarshal(o.GetConfState(), conf) != nil || len(conf.GetVoters()) == 0 {
		return false
	}
	space := r.spaces.fresh(p.GetGroup(), version)
	r.transfers = append(r.transfers, &incoming{node: node, message: p, offer: o, conf: conf, space: space, load: r.config.Rows.Load(space)})
	return true
}

// loading finds the snapshot that is being loaded for a group.
func (r *snapshotReceiver) loading(group uint32) *incoming {
	return find(r.transfers, func(in *incoming) bool { return in.space.Group == group })
}

// abort cancels a load and discards its rows.
func (r *snapshotReceiver) abort(in *incoming) {
	r.transfers = slices.DeleteFunc(r.transfers, func(other *incoming) bool { return other == in })
	in.ended, in.queue = true, nil
	if !in.writing {
		r.spaces.discard(in.space)
	}
}

// handleChunk queues a chunk for writing. changePending says that the Set is installing or retiring the group.
func (r *snapshotReceiver) handleChunk(node string, p *shardpb.SnapshotMessage, c *shardpb.Chunk, changePending bool) {
	in := r.loading(p.GetGroup())
	if in == nil && changePending {
		return // the installation will be acknowledged
	}
	if in == nil || in.node != node || in.message.GetTransfer() != p.GetTransfer() || len(in.queue) >= 2*chunkWindow {
		r.config.sendSnapshot(node, &shardpb.SnapshotMessage{Group: p.GetGroup(), Replica: p.GetReplica(), Transfer: p.GetTransfer(), Body: &shardpb.SnapshotMessage_Ack{
			Ack: &shardpb.ChunkAck{Aborted: true},
		}})
		return
	}
	in.idleTicks = 0
	if c.GetNumber() != in.received+1 {
		// It is a duplicate, or follows a lost chunk. A probe learns where to continue.
		if c.GetNumber() == 0 && !in.writing {
			r.acknowledge(in, &shardpb.ChunkAck{Number: in.written})
		}
		return
	}
	in.received++
	in.queue = append(in.queue, c)
	r.write(in)
}

// write starts writing the next chunk.
func (r *snapshotReceiver) write(in *incoming) {
	if in.writing || in.ended || len(in.queue) == 0 {
		return
	}
	c := in.queue[0]
	in.queue = in.queue[1:]
	in.writing = true
	if r.checkpoint.frozen != nil {
		r.checkpoint.frozen.Expedite() // the write waits for this checkpoint
	}
	r.background.job(WorkSnapshot, func() func() {
		rows, err := readRows(c.GetRows())
		if err == nil {
			err = in.load.Write(r.background.ctx, rows)
		}
		if err == nil && c.GetLast() {
			err = in.load.Sync()
		}
		return func() { r.chunkWritten(in, c, err) }
	})
}

func (r *snapshotReceiver) chunkWritten(in *incoming, c *shardpb.Chunk, err error) {
	in.writing, in.idleTicks = false, 0
	switch {
	case in.ended:
		r.spaces.discard(in.space)
		return
	case err != nil:
		r.config.Logger.Error("cannot load a snapshot; the leader will retry", "group", in.space.Group, "error", err)
		r.abort(in)
		r.acknowledge(in, &shardpb.ChunkAck{Aborted: true})
		return
	}
	in.written = c.GetNumber()
	r.acknowledge(in, &shardpb.ChunkAck{Number: in.written})
	if c.GetLast() {
		r.transfers = slices.DeleteFunc(r.transfers, func(other *incoming) bool { return other == in })
		in.ended = true
		r.loaded(in)
		return
	}
	r.write(in)
}

func (r *snapshotReceiver) acknowledge(in *incoming, t *shardpb.ChunkAck) {
	r.config.sendSnapshot(in.node, &shardpb.SnapshotMessage{Group: in.space.Group, Replica: in.message.GetReplica(), Transfer: in.message.GetTransfer(), Body: &shardpb.SnapshotMessage_Ack{Ack: t}})
}

func (r *snapshotReceiver) tick() {
	for _, in := range slices.Clone(r.transfers) {
		if in.idleTicks++; in.idleTicks > stallElections*r.config.ElectionTicks && !in.writing {
			r.abort(in)
		}
	}
}
