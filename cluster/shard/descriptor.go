package shard

import (
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	shardpb "github.com/rookery-im/rookery/proto/rookery/shard/v1"
)

// descriptor is the data stored with a checkpoint: which replica this node holds, and where
// the other replicas are.
type descriptor struct {
	id           uint64            // 0 once the replica is retired
	replicas     map[uint64]string // replica to node; replaced, never changed
	version      uint32            // of the key space that its rows are in
	snapshotTerm uint64            // term of the leader that sent its last snapshot
	retired      []uint64          // ids of earlier replicas on this disk
	ahead        uint64            // index up to which the store, as opened, may be ahead of the checkpoint
}

func (h descriptor) encode() ([]byte, error) {
	m := &shardpb.Replica{Id: h.id, Version: h.version, Term: h.snapshotTerm, Retired: h.retired, Ahead: h.ahead, Replicas: encodeReplicas(h.replicas)}
	data, err := proto.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("encode replica: %w", err)
	}
	return data, nil
}

// decodeDescriptor decodes a checkpoint's data. A descriptor that lists no replicas, as early
// single-node versions wrote it, means one replica on this node.
func decodeDescriptor(data []byte, node string) (descriptor, error) {
	var m shardpb.Replica
	if err := proto.Unmarshal(data, &m); err != nil {
		return descriptor{}, err
	}
	h := descriptor{
		id: m.GetId(), replicas: decodeReplicas(m.GetReplicas()), version: m.GetVersion(), snapshotTerm: m.GetTerm(),
		retired: m.GetRetired(), ahead: m.GetAhead(),
	}
	if len(h.replicas) == 0 && h.id != 0 {
		h.replicas[h.id] = node
	}
	return h, nil
}

func encodeReplicas(replicas map[uint64]string) []*shardpb.ReplicaLocation {
	all := make([]*shardpb.ReplicaLocation, 0, len(replicas))
	for _, id := range slices.Sorted(maps.Keys(replicas)) {
		all = append(all, &shardpb.ReplicaLocation{Id: id, Node: replicas[id]})
	}
	return all
}

func decodeReplicas(all []*shardpb.ReplicaLocation) map[uint64]string {
	replicas := make(map[uint64]string, len(all))
	for _, m := range all {
		replicas[m.GetId()] = m.GetNode()
	}
	return replicas
}

// replicaOn returns the voter or learner that a node holds.
func (h descriptor) replicaOn(node string) (uint64, bool) {
	for id, at := range h.replicas {
		if at == node {
			return id, true
		}
	}
	return 0, false
}
