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
	writing bool // a job has the load

	// owned by the loop
	queue     []*shardpb.Chunk
	received  uint64 // chunks received
	written   uint64 // chunks written
	idleTicks int    // ticks since the last progress
	ended     bool   // aborted, or queued for installing
}

// handleOffer responds to a leader's snapshot offer.
func (s *Set) handleOffer(node string, p *shardpb.SnapshotMessage, o *shardpb.Offer) {
	verdict, index := s.evaluateOffer(node, p, o)
	if verdict == shardpb.Verdict_VERDICT_WANTED && !s.accept(node, p, o) {
		verdict = shardpb.Verdict_VERDICT_BUSY
	}
	s.sendSnapshot(node, &shardpb.SnapshotMessage{Group: p.GetGroup(), Replica: p.GetReplica(), Transfer: p.GetTransfer(), Body: &shardpb.SnapshotMessage_Response{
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
			s.sendSnapshot(node, &shardpb.SnapshotMessage{Group: g.id, Replica: g.Replica(), Body: &shardpb.SnapshotMessage_Query{Query: &shardpb.Query{}}})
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
	if in := s.loading(p.GetGroup()); in != nil && (in.offer.GetTerm() > o.GetTerm()) {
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

// accept starts loading a snapshot, or returns false if it cannot.
func (s *Set) accept(node string, p *shardpb.SnapshotMessage, o *shardpb.Offer) bool {
	if old := s.loading(p.GetGroup()); old != nil {
		s.abort(old) // its sender has given up or been deposed
	}
	silent := slices.IndexFunc(s.incoming, func(in *incoming) bool { return in.idleTicks > slotElections*s.config.ElectionTicks && !in.writing })
	if silent >= 0 && len(s.incoming) >= s.config.Transfers {
		s.abort(s.incoming[silent])
	}
	conf := &raftpb.ConfState{}
	if len(s.incoming) >= s.config.Transfers || proto.Unmarshal(o.GetConfState(), conf) != nil || len(conf.GetVoters()) == 0 {
		return false
	}
	space := KeySpace{p.GetGroup(), s.freshVersion(p.GetGroup())}
	s.versions[space.Group] = space.Version
	s.incoming = append(s.incoming, &incoming{node: node, message: p, offer: o, conf: conf, space: space, load: s.config.Rows.Load(space)})
	return true
}

// freshVersion returns an unused version of a group's key space. Set.versions covers what this
// process has used and what it found on disk at startup.
func (s *Set) freshVersion(group uint32) uint32 {
	v := max(s.versions[group], s.retired[group].version)
	if g := s.groups[group]; g != nil {
		v = max(v, g.version)
	}
	return v + 1
}

// loading finds the snapshot that is being loaded for a group.
func (s *Set) loading(group uint32) *incoming {
	for _, in := range s.incoming {
		if in.space.Group == group {
			return in
		}
	}
	return nil
}

// abort cancels a load and discards its rows.
func (s *Set) abort(in *incoming) {
	s.incoming = slices.DeleteFunc(s.incoming, func(other *incoming) bool { return other == in })
	in.ended, in.queue = true, nil
	if !in.writing {
		s.discard(in.space, atOnce)
	}
}

func (s *Set) handleChunk(node string, p *shardpb.SnapshotMessage, c *shardpb.Chunk) {
	in := s.loading(p.GetGroup())
	if in == nil && s.changePending(p.GetGroup()) {
		return // the installation will be acknowledged
	}
	if in == nil || in.node != node || in.message.GetTransfer() != p.GetTransfer() || len(in.queue) >= 2*chunkWindow {
		s.sendSnapshot(node, &shardpb.SnapshotMessage{Group: p.GetGroup(), Replica: p.GetReplica(), Transfer: p.GetTransfer(), Body: &shardpb.SnapshotMessage_Ack{
			Ack: &shardpb.ChunkAck{Aborted: true},
		}})
		return
	}
	in.idleTicks = 0
	if c.GetNumber() != in.received+1 {
		// It is a duplicate, or follows a lost chunk. A probe learns where to continue.
		if c.GetNumber() == 0 && !in.writing {
			s.acknowledge(in, &shardpb.ChunkAck{Number: in.written})
		}
		return
	}
	in.received++
	in.queue = append(in.queue, c)
	s.write(in)
}

// write starts writing the next chunk.
func (s *Set) write(in *incoming) {
	if in.writing || in.ended || len(in.queue) == 0 {
		return
	}
	c := in.queue[0]
	in.queue = in.queue[1:]
	in.writing = true
	if s.checkpoint.frozen != nil {
		s.checkpoint.frozen.Expedite() // the write waits for this checkpoint
	}
	s.job(WorkSnapshot, func() func() {
		rows, err := readRows(c.GetRows())
		if err == nil {
			err = in.load.Write(s.ctx, rows)
		}
		if err == nil && c.GetLast() {
			err = in.load.Sync()
		}
		return func() { s.chunkWritten(in, c, err) }
	})
}

func (s *Set) chunkWritten(in *incoming, c *shardpb.Chunk, err error) {
	in.writing, in.idleTicks = false, 0
	switch {
	case in.ended:
		s.discard(in.space, atOnce)
		return
	case err != nil:
		s.config.Logger.Error("cannot load a snapshot; the leader will retry", "group", in.space.Group, "error", err)
		s.abort(in)
		s.acknowledge(in, &shardpb.ChunkAck{Aborted: true})
		return
	}
	in.written = c.GetNumber()
	s.acknowledge(in, &shardpb.ChunkAck{Number: in.written})
	if c.GetLast() {
		s.incoming = slices.DeleteFunc(s.incoming, func(other *incoming) bool { return other == in })
		in.ended = true
		s.changes = append(s.changes, change{install: in})
		return
	}
	s.write(in)
}

func (s *Set) acknowledge(in *incoming, t *shardpb.ChunkAck) {
	s.sendSnapshot(in.node, &shardpb.SnapshotMessage{Group: in.space.Group, Replica: in.message.GetReplica(), Transfer: in.message.GetTransfer(), Body: &shardpb.SnapshotMessage_Ack{Ack: t}})
}

func (s *Set) tickIncoming() {
	for _, in := range slices.Clone(s.incoming) {
		if in.idleTicks++; in.idleTicks > stallElections*s.config.ElectionTicks && !in.writing {
			s.abort(in)
		}
	}
}
