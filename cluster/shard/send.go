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
// committed. Those appends and their responses would double the messages of an entry, and the next
// append or heartbeat has the commit index too.
type commitNotices struct {
	lastProposed uint64 // the index of that proposal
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

// peers knows on which nodes the other replicas of a group are, and sends them its messages.
type peers struct {
	config *Config
	group  uint32
	self   uint64

	listed       map[uint64]string // the nodes of the configuration: descriptor.replicas
	unlisted     map[uint64]string // the nodes of senders that are not in the configuration yet
	lastResponse map[uint64]uint64 // leader: Set.ticks at each replica's last response
}

// maxUnlisted limits the senders that are remembered without being in the configuration.
const maxUnlisted = 16

// acceptSender reports whether the replica can be on that node, and remembers where to send
// responses. A replica that is behind gets messages from replicas whose addition it has not
// applied yet.
func (p *peers) acceptSender(node string, replica uint64) bool {
	if known, ok := p.listed[replica]; ok {
		return known == node
	}
	if p.unlisted == nil || len(p.unlisted) >= maxUnlisted && p.unlisted[replica] != node {
		p.unlisted = make(map[uint64]string)
	}
	p.unlisted[replica] = node
	return true
}

// nodeOf returns the node that holds a replica.
func (p *peers) nodeOf(replica uint64) (string, bool) {
	if node, ok := p.listed[replica]; ok {
		return node, true
	}
	node, ok := p.unlisted[replica]
	return node, ok
}

// anySilent reports whether any other voter has not responded for longer than maxSilence.
func (p *peers) anySilent(voters []uint64, now uint64) bool {
	return slices.ContainsFunc(voters, func(id uint64) bool {
		return id != p.self && now-p.lastResponse[id] > uint64(p.config.maxSilence())
	})
}

// send passes each replica its messages, in Raft's order.
func (p *peers) send(messages []*raftpb.Message) {
	slices.SortStableFunc(messages, func(a, b *raftpb.Message) int { return cmp.Compare(a.GetTo(), b.GetTo()) })
	for len(messages) > 0 {
		to, n := messages[0].GetTo(), 1
		for n < len(messages) && messages[n].GetTo() == to {
			n++
		}
		p.sendTo(to, messages[:n:n]...)
		messages = messages[n:]
	}
}

func (p *peers) sendTo(replica uint64, messages ...*raftpb.Message) {
	switch node, known := p.nodeOf(replica); {
	case p.config.Send == nil:
		p.config.Metrics.drop(dropNoTransport, len(messages))
	case !known:
		p.config.Metrics.drop(dropUnknown, len(messages))
	default:
		p.config.Send(node, p.group, messages)
	}
}
