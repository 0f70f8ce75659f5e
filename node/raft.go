package node

import (
	"log/slog"

	"github.com/rookery-im/rookery/cluster/peer/mux"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/cluster/status"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// replicaSets connects the first loop, which talks to other nodes, to the replicas of all loops.
type replicaSets struct {
	self              string // the node's id
	loops, shardLoops loopSet
	log               *slog.Logger
}

func (s replicaSets) listen(m *mux.Mux, hub *route.Hub) {
	m.Handle(mux.Raft, s.receiveRaft)
	m.Handle(mux.RaftIdle, s.receiveRaft)
	m.Handle(mux.Snapshot, s.receiveSnapshot)
	m.HandleExit(func(node string) {
		s.log.Info("peer process exited", "node", node)
		for _, l := range s.shardLoops {
			l.port.Post(0, true, func() { l.replicas.ForgetLeader(node) })
		}
		hub.With(func(x *route.Router) { x.PeerExited(node) })
	})
}

func (s replicaSets) receiveRaft(from string, batch []byte) error {
	if len(s.loops) == 1 {
		return s.loops[0].replicas.ReceiveRaft(from, batch)
	}
	owner := func(group uint32) int { return s.shardLoops.ownerOf(group).index }
	parts, err := shard.SplitBatch(batch, len(s.shardLoops), owner)
	for i, part := range parts {
		if l := s.loops[i]; len(part) > 0 {
			l.port.Post(len(part), false, func() { s.warnOfMalformed(from, l.replicas.ReceiveRaft(from, part)) })
		}
	}
	return err
}

// receiveSnapshot drops nothing: each transfer waits for the ack of its last chunk.
func (s replicaSets) receiveSnapshot(from string, body []byte) error {
	l := s.shardLoops.ownerOf(shard.SnapshotGroup(body))
	l.port.Post(len(body), true, func() { s.warnOfMalformed(from, l.replicas.ReceiveSnapshot(from, body)) })
	return nil
}

func (s replicaSets) warnOfMalformed(from string, err error) {
	if err != nil {
		s.log.Warn("dropping a malformed message from a peer", "node", from, "err", err)
	}
}

// Count implements agent.Replicas.
func (s replicaSets) Count() int { return s.loops.health().groups }

// Report implements agent.Replicas. The report passes from loop to loop, and ends on the first.
func (s replicaSets) Report(done func(*controlpb.Report)) {
	s.addToReport(len(s.shardLoops)-1, &controlpb.Report{}, done)
}

func (s replicaSets) addToReport(loop int, r *controlpb.Report, done func(*controlpb.Report)) {
	l := s.loops[loop]
	l.port.Post(0, false, func() {
		own := status.Report(s.self, l.replicas)
		r.Holds, r.Leads = append(r.GetHolds(), own.GetHolds()...), append(r.GetLeads(), own.GetLeads()...)
		r.Follows = append(r.GetFollows(), own.GetFollows()...)
		if loop > 0 {
			s.addToReport(loop-1, r, done)
			return
		}
		done(r)
	})
}
