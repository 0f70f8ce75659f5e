package shard

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// needsSync reports whether a message must wait until its Ready is durable. A leader's appends and
// heartbeats claim nothing about its disk: its term was synced before it asked for votes, and Raft
// counts its own copy of an entry only from Advance on (Ongaro's thesis, section 10.2.1).
func needsSync(m *raftpb.Message) bool {
	return m.GetType() != raftpb.MsgApp && m.GetType() != raftpb.MsgHeartbeat
}

// commitNotices recognizes the appends that only say that the machine's last proposal is
// committed. With their responses they would double the messages of an entry. The next append or
// heartbeat has the commit index too.
type commitNotices struct {
	lastProposed uint64 // its index
	mayProbe     bool   // a heartbeat was answered since the last Ready, so an empty append may look for lost entries
}

// omit removes the notices from a Ready's messages.
func (c *commitNotices) omit(messages []*raftpb.Message) []*raftpb.Message {
	if c.mayProbe {
		c.mayProbe = false
		return messages
	}
	return slices.DeleteFunc(messages, func(m *raftpb.Message) bool {
		emptyAppend := m.GetType() == raftpb.MsgApp && len(m.GetEntries()) == 0
		return emptyAppend && m.GetIndex() == c.lastProposed && m.GetCommit() == c.lastProposed
	})
}

// keepAlive speaks for a replica that has waited for a slow sync, and now waits for its own. Raft is
// silent during both. These messages only reset timers: they have no commit index, and confirm no read.
func (g *RaftGroup) keepAlive() {
	say := func(kind raftpb.MessageType, to uint64) {
		g.set.send(g, []*raftpb.Message{{Type: &kind, From: new(g.Replica()), To: &to, Term: new(g.term)}})
	}
	for _, id := range g.conf.GetVoters() {
		switch {
		case id == g.Replica():
		case g.role != Follower:
			say(raftpb.MsgHeartbeat, id)
		case id == g.leader:
			say(raftpb.MsgHeartbeatResp, id)
		}
	}
}

// send passes each node its messages, in Raft's order.
func (s *Set) send(g *RaftGroup, messages []*raftpb.Message) {
	if len(messages) == 0 {
		return
	}
	if s.config.Send == nil {
		s.drop(dropNoTransport, len(messages))
		return
	}
	if len(messages) > 1 {
		slices.SortStableFunc(messages, func(a, b *raftpb.Message) int { return cmp.Compare(a.GetTo(), b.GetTo()) })
	}
	for len(messages) > 0 {
		to, n := messages[0].GetTo(), 1
		for n < len(messages) && messages[n].GetTo() == to {
			n++
		}
		if node, ok := g.nodeOf(to); ok {
			s.config.Send(node, g.id, messages[:n:n])
		} else {
			s.drop(dropUnknown, n)
		}
		messages = messages[n:]
	}
}
