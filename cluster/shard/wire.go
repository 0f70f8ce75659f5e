package shard

import (
	"encoding/binary"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/invariant"
)

// A batch is a series of messages in two forms. The numbers are varints.
//
//	full   group, length, protobuf bytes
//	brief  group, 0, twice the term plus 1 for a response

func appendMessage(batch []byte, group uint32, m *raftpb.Message) []byte {
	batch = binary.AppendUvarint(batch, uint64(group))
	if isBrief(m) {
		brief := m.GetTerm() << 1
		if m.GetType() == raftpb.MsgHeartbeatResp {
			brief |= 1
		}
		return binary.AppendUvarint(append(batch, 0), brief)
	}

	batch = binary.AppendUvarint(batch, uint64(proto.Size(m)))
	batch, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(batch, m)
	invariant.Check(err == nil, "shard: encode a message of group %d: %v", group, err)
	return batch
}

// encoded is a message in one of the two forms.
type encoded struct {
	full  []byte
	brief uint64
}

// nextMessage cuts the first message off a batch.
func nextMessage(batch []byte) (group uint32, m encoded, rest []byte, err error) {
	number, n := binary.Uvarint(batch)
	if n <= 0 || number > 1<<32-1 {
		return 0, m, nil, fmt.Errorf("%w: invalid group number", ErrBadBatch)
	}
	batch = batch[n:]

	size, n := binary.Uvarint(batch)
	if n <= 0 || size > uint64(len(batch)-n) {
		return 0, m, nil, fmt.Errorf("%w: invalid length", ErrBadBatch)
	}
	batch = batch[n:]
	if size > 0 {
		return uint32(number), encoded{full: batch[:size]}, batch[size:], nil
	}

	if m.brief, n = binary.Uvarint(batch); n <= 0 {
		return 0, m, nil, fmt.Errorf("%w: invalid term", ErrBadBatch)
	}
	return uint32(number), m, batch[n:], nil
}

func (e encoded) decode() (*raftpb.Message, error) {
	if e.full == nil {
		kind := raftpb.MsgHeartbeat
		if e.brief&1 != 0 {
			kind = raftpb.MsgHeartbeatResp
		}
		return &raftpb.Message{Type: &kind, Term: new(e.brief >> 1)}, nil
	}

	m := &raftpb.Message{}
	if err := proto.Unmarshal(e.full, m); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadBatch, err)
	}
	return m, nil
}
