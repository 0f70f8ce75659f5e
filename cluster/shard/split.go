package shard

import (
	"google.golang.org/protobuf/encoding/protowire"
)

// A node with several loops has a Set on each. These functions find the Set of a peer's
// message without decoding it.

// SplitBatch divides a batch of Raft messages into one batch for each of n Sets.
func SplitBatch(batch []byte, n int, setOf func(group uint32) int) ([][]byte, error) {
	parts := make([][]byte, n)
	for len(batch) > 0 {
		group, _, rest, err := nextMessage(batch)
		if err != nil {
			return parts, err
		}
		i := setOf(group)
		parts[i], batch = append(parts[i], batch[:len(batch)-len(rest)]...), rest
	}
	return parts, nil
}

// SnapshotGroup returns the group of a message for ReceiveSnapshot. For a malformed
// message it returns 0, and ReceiveSnapshot then reports the error.
func SnapshotGroup(body []byte) uint32 {
	const groupField = 1
	for len(body) > 0 {
		number, kind, size := protowire.ConsumeField(body)
		if size < 0 {
			break
		}
		if number == groupField && kind == protowire.VarintType {
			group, _ := protowire.ConsumeVarint(body[protowire.SizeTag(groupField):])
			return uint32(group)
		}
		body = body[size:]
	}
	return 0
}
