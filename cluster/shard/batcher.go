package shard

import (
	"errors"

	"go.etcd.io/raft/v3/raftpb"
)

// Batcher packs the Raft messages of one round into one batch per node (see wire.go).
// Batches may be lost: Raft retransmits. A Batcher belongs to the loop.
type Batcher struct {
	send            func(node string, batch []byte)
	prefix          byte
	heartbeatPrefix byte
	batches         map[string][]byte // this round's batch for each node
}

// NewBatcher returns a Batcher that passes ownership of each batch to send. A batch starts
// with the byte prefix, or with heartbeatPrefix if it holds only idle heartbeats, which the
// receiver may leave until its next tick.
func NewBatcher(prefix, heartbeatPrefix byte, send func(node string, batch []byte)) *Batcher {
	return &Batcher{send: send, prefix: prefix, heartbeatPrefix: heartbeatPrefix, batches: map[string][]byte{}}
}

// isIdleHeartbeat reports whether m is a heartbeat, or a response to one, that can wait for a
// tick. A heartbeat that confirms a read cannot wait.
func isIdleHeartbeat(m *raftpb.Message) bool {
	t := m.GetType()
	return (t == raftpb.MsgHeartbeat || t == raftpb.MsgHeartbeatResp) && len(m.GetContext()) == 0
}

// batchBytes is the size at which a batch is sent without waiting for Flush.
const batchBytes = 256 << 10

// firstBatchBytes is the room that a batch begins with.
const firstBatchBytes = 128

// Add encodes a group's messages for a node. It keeps no reference to them, because their
// entries belong to the log.
func (c *Batcher) Add(node string, group uint32, messages []*raftpb.Message) {
	batch := c.batches[node]
	for _, m := range messages {
		if batch == nil {
			batch = append(make([]byte, 0, firstBatchBytes), c.heartbeatPrefix)
		}
		if !isIdleHeartbeat(m) {
			batch[0] = c.prefix
		}
		batch = appendMessage(batch, group, m)
	}
	c.batches[node] = batch
	if len(batch) >= batchBytes {
		c.flushNode(node, batch)
	}
}

func (c *Batcher) flushNode(node string, batch []byte) {
	c.batches[node] = nil
	c.send(node, batch)
}

// Flush sends everything added since the last Flush.
func (c *Batcher) Flush() {
	for node, batch := range c.batches {
		if len(batch) > 0 {
			c.flushNode(node, batch)
		}
	}
}

// ErrBadBatch means that a batch from another node cannot be decoded.
var ErrBadBatch = errors.New("shard: malformed batch of Raft messages")

// ReadBatch decodes a batch without its prefix byte. Messages before a malformed one are still
// passed to take.
func ReadBatch(batch []byte, take func(group uint32, m *raftpb.Message)) error {
	for len(batch) > 0 {
		group, data, rest, err := nextMessage(batch)
		if err != nil {
			return err
		}
		m, err := data.decode()
		if err != nil {
			return err
		}
		batch = rest
		take(group, m)
	}
	return nil
}

// ReceiveRaft handles a batch from another node. A message that no group accepts is counted
// and dropped, as if it had been lost.
func (s *Set) ReceiveRaft(node string, batch []byte) error {
	return ReadBatch(batch, func(group uint32, m *raftpb.Message) {
		if s.Step(node, group, m) != nil {
			s.config.Metrics.drop(dropMessage, 1)
		}
	})
}
