package shard

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	shardpb "github.com/rookery-im/rookery/proto/rookery/shard/v1"
)

// Limits of snapshot transfers.
const (
	chunkBytes  = 256 << 10
	chunkWindow = 4
	// stallElections is for how many election timeouts a replica that catches up may make no
	// progress. It lets a transfer outlast a broken link, but deleted data stays on the
	// leader's disk meanwhile.
	stallElections = 120
	// slotElections is for how many election timeouts a transfer whose other end is silent may
	// keep other transfers waiting.
	slotElections = 30
)

// sendSnapshot sends a snapshot or removal message. Loss is tolerated: offers and chunks are
// repeated.
func (c *Config) sendSnapshot(node string, p *shardpb.SnapshotMessage) {
	if c.SendSnapshot == nil {
		return
	}
	body, err := proto.Marshal(p)
	if err == nil {
		err = c.SendSnapshot(node, body)
	}
	if err != nil {
		c.Metrics.drop(dropSnapshot, 1)
	}
}

// ReceiveSnapshot handles a message that another node passed to its Config.SendSnapshot.
func (s *Set) ReceiveSnapshot(node string, body []byte) error {
	p := &shardpb.SnapshotMessage{}
	if err := proto.Unmarshal(body, p); err != nil {
		return fmt.Errorf("shard: decode snapshot message: %w", err)
	}
	if s.closed {
		return nil
	}
	switch b := p.GetBody().(type) {
	case *shardpb.SnapshotMessage_Offer:
		s.handleOffer(node, p, b.Offer)
	case *shardpb.SnapshotMessage_Response:
		s.sender.handleOfferResponse(s.groups[p.GetGroup()], node, p, b.Response)
	case *shardpb.SnapshotMessage_Chunk:
		s.receiver.handleChunk(node, p, b.Chunk, s.changePending(p.GetGroup()))
	case *shardpb.SnapshotMessage_Ack:
		s.sender.handleChunkAck(node, p, b.Ack)
	case *shardpb.SnapshotMessage_Removed:
		s.handleRemoved(p, b.Removed)
	case *shardpb.SnapshotMessage_Query:
		s.handleQuery(node, p, b.Query)
	}
	return nil
}

// find returns the first transfer that matches, or nil.
func find[T any](transfers []*T, match func(*T) bool) *T {
	if i := slices.IndexFunc(transfers, match); i >= 0 {
		return transfers[i]
	}
	return nil
}
