package shard

import (
	"bytes"
	"math/rand/v2"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	shardpb "github.com/rookery-im/rookery/proto/rookery/shard/v1"
)

// outgoing is a snapshot being sent to a replica that is too far behind for the log.
type outgoing struct {
	// immutable
	group    *RaftGroup
	term     uint64 // in which this replica leads
	replica  uint64
	node     string
	number   uint64 // of the transfer
	snapshot Snapshot
	at       Checkpoint

	// owned by the loop
	wanted      bool             // the replica has accepted the offer
	reading     bool             // a chunk is being read
	ended       bool             // the last chunk was read, or the transfer has ended
	from        []byte           // where the next chunk begins
	sent, acked uint64           // chunks
	idleTicks   int              // ticks since the last progress
	unacked     []*shardpb.Chunk // at most chunkWindow
	probed      bool             // a probe was sent, and no ack has come since
}

// snapshotSender sends snapshots for all groups that this node leads.
type snapshotSender struct {
	config            *Config
	background        *background
	requestCheckpoint func()
	transfers         []*outgoing
}

// offerSnapshots offers a snapshot to each follower whose log is not known to reach the start
// of this one. A leader that has committed nothing in its term does so too: it may need that
// follower to commit its first entry.
func (s *snapshotSender) offerSnapshots(g *RaftGroup) {
	if g.role == Follower || len(g.replicas) < 2 || s.config.Rows == nil {
		return
	}
	first, err := s.config.Log.Storage(g.id).FirstIndex()
	if err != nil {
		return // Append and Sync report a broken log
	}
	g.node.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if id != g.Replica() && pr.Match+1 < first {
			s.offer(g, id, first)
		}
	})
}

// offer offers a snapshot, unless the replica is receiving one or its node is at the limit.
func (s *snapshotSender) offer(g *RaftGroup, replica, first uint64) {
	node, ok := g.replicas[replica]
	to := 0
	for _, o := range s.transfers {
		if o.node == node {
			to++
		}
	}
	if !ok || to >= s.config.Transfers || s.sending(g.id, replica) != nil {
		return
	}
	if g.snapshotAt == nil || g.snapshotAt.Index+1 < first {
		s.requestCheckpoint() // the next offer can use it
		return
	}
	snapshot, ok := s.config.Rows.Snapshot(KeySpace{g.id, g.version})
	if !ok {
		s.requestCheckpoint()
		return
	}
	o := &outgoing{group: g, term: g.term, replica: replica, node: node, number: rand.Uint64(), snapshot: snapshot, at: *g.snapshotAt}
	desc, err := decodeDescriptor(o.at.Data, s.config.Node)
	conf, confErr := proto.Marshal(o.at.ConfState)
	before, termErr := s.config.Log.Storage(g.id).Term(first - 1)
	if err != nil || confErr != nil || termErr != nil {
		snapshot.Close()
		return
	}
	s.transfers = append(s.transfers, o)
	s.config.sendSnapshot(node, &shardpb.SnapshotMessage{Group: g.id, Replica: replica, Transfer: o.number, Body: &shardpb.SnapshotMessage_Offer{Offer: &shardpb.Offer{
		Term: g.term, Index: o.at.Index, IndexTerm: o.at.Term, ConfState: conf, Replicas: encodeReplicas(desc.replicas), First: first, BeforeTerm: before,
	}}})
}

// sending finds the snapshot that is on its way to a replica.
func (s *snapshotSender) sending(group uint32, replica uint64) *outgoing {
	return find(s.transfers, func(o *outgoing) bool { return o.group.id == group && o.replica == replica })
}

// referredTo finds the transfer that a message refers to.
func (s *snapshotSender) referredTo(node string, p *shardpb.SnapshotMessage) *outgoing {
	if o := s.sending(p.GetGroup(), p.GetReplica()); o != nil && o.number == p.GetTransfer() && o.node == node {
		return o
	}
	return nil
}

// end ends a transfer. If a chunk is being read, chunkRead closes the snapshot.
func (s *snapshotSender) end(o *outgoing) {
	s.transfers = slices.DeleteFunc(s.transfers, func(other *outgoing) bool { return other == o })
	o.ended = true
	if !o.reading {
		o.snapshot.Close()
	}
}

func (s *snapshotSender) endWhere(match func(*outgoing) bool) {
	for o := find(s.transfers, match); o != nil; o = find(s.transfers, match) {
		s.end(o)
	}
}

// handleOfferResponse takes a replica's verdict. g is the group here, or nil.
func (s *snapshotSender) handleOfferResponse(g *RaftGroup, node string, p *shardpb.SnapshotMessage, a *shardpb.OfferResponse) {
	o := s.referredTo(node, p)
	if o == nil {
		if g != nil {
			g.lateOffers++
		}
		return
	}
	switch a.GetVerdict() {
	case shardpb.Verdict_VERDICT_WANTED:
		o.wanted, o.idleTicks = true, 0
		if o.group.role != Follower {
			o.group.catchUps.begin(o, o.group.applied)
		}
		s.read(o)
	case shardpb.Verdict_VERDICT_NEEDS_NOTHING:
		s.reportProgress(o, a.GetIndex())
	default:
		s.end(o)
	}
}

func (s *snapshotSender) handleChunkAck(node string, p *shardpb.SnapshotMessage, t *shardpb.ChunkAck) {
	o := s.referredTo(node, p)
	switch {
	case o == nil:
	case t.GetAborted() || t.GetNumber() > o.sent:
		s.end(o)
	case t.GetIndex() > 0:
		s.config.Metrics.Snapshots.WithLabelValues("sent").Inc()
		s.reportProgress(o, t.GetIndex())
	case t.GetNumber() > o.acked:
		o.unacked = slices.Delete(o.unacked, 0, int(t.GetNumber()-o.acked))
		o.acked, o.idleTicks, o.probed = t.GetNumber(), 0, false
		s.read(o)
	case o.probed: // the probe has arrived, and the chunks before it have not
		o.probed = false
		for _, c := range o.unacked {
			s.sendChunk(o, c)
		}
	}
}

// reportProgress tells Raft how far the replica has caught up. Raft would not find out itself,
// because it only probes entries that the log still has. The index is capped at what is
// applied here: the replica may have applied entries of a later term, and a deposed leader
// that counted them would commit entries that no other replica has.
func (s *snapshotSender) reportProgress(o *outgoing, index uint64) {
	g := o.group
	s.end(o)
	g.lateOffers = 0
	index = min(index, g.applied)
	if g.role == Follower || g.term != o.term || index == 0 {
		return
	}
	g.unquiesce()
	// An error means that the replica has been removed.
	_ = g.node.Step(&raftpb.Message{Type: raftpb.MsgAppResp.Enum(), From: &o.replica, To: new(g.Replica()), Term: &o.term, Index: &index})
	g.markDirty()
}

// read starts reading the next chunk, if the window allows.
func (s *snapshotSender) read(o *outgoing) {
	if !o.wanted || o.ended || o.reading || o.sent-o.acked >= chunkWindow {
		return
	}
	o.reading = true
	from := o.from
	s.background.job(WorkSnapshot, func() func() {
		rows, next, err := readChunk(o.snapshot, from)
		return func() { s.chunkRead(o, rows, next, err) }
	})
}

// readChunk encodes rows starting at the key from. next is the first key of the next chunk, or
// nil after the last.
func readChunk(snapshot Snapshot, from []byte) (rows, next []byte, err error) {
	err = snapshot.Scan(from, func(key, value []byte) bool {
		if len(rows) >= chunkBytes {
			next = bytes.Clone(key)
			return false
		}
		rows = appendRow(rows, key, value)
		return true
	})
	return rows, next, err
}

func (s *snapshotSender) chunkRead(o *outgoing, rows, next []byte, err error) {
	o.reading = false
	switch {
	case o.ended: // the transfer ended during the read
		o.snapshot.Close()
		return
	case err != nil:
		s.config.Logger.Error("cannot read a snapshot to send; will retry", "group", o.group.id, "error", err)
		s.end(o)
		return
	}
	o.sent++
	o.from, o.ended = next, next == nil
	c := &shardpb.Chunk{Number: o.sent, Rows: rows, Last: o.ended}
	o.unacked = append(o.unacked, c)
	s.sendChunk(o, c)
	s.read(o)
}

func (s *snapshotSender) sendChunk(o *outgoing, c *shardpb.Chunk) {
	s.config.sendSnapshot(o.node, &shardpb.SnapshotMessage{Group: o.group.id, Replica: o.replica, Transfer: o.number, Body: &shardpb.SnapshotMessage_Chunk{Chunk: c}})
}

// tick ends transfers that have timed out or become obsolete, and probes idle ones. A
// probe is an empty chunk with the number 0, which the receiver takes for a duplicate. Repeating
// the chunks themselves would swamp a link that is only slow.
func (s *snapshotSender) tick() {
	for _, o := range slices.Clone(s.transfers) {
		g := o.group
		// An unanswered offer is repeated soon, unless the link has proved to be slow.
		timeout := min(1+g.lateOffers, slotElections) * s.config.ElectionTicks
		if o.wanted {
			timeout = stallElections * s.config.ElectionTicks
		}
		if o.idleTicks++; o.idleTicks > timeout || g.role == Follower || g.term != o.term || g.replicas[o.replica] != o.node {
			s.end(o)
		} else if o.wanted && o.idleTicks%s.config.ElectionTicks == 0 {
			o.probed = true
			s.sendChunk(o, &shardpb.Chunk{})
		}
	}
}
