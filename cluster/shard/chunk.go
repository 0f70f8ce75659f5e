package shard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// Row is a row of a replica. Its key lacks the prefix of the key space.
type Row struct{ Key, Value []byte }

// errChunk means that a snapshot chunk was corrupted in transit.
var errChunk = errors.New("shard: corrupt snapshot chunk")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func rowSum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

// appendRow encodes a row in the format of shardpb.Chunk.
func appendRow(b, key, value []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(key)))
	b = binary.AppendUvarint(b, uint64(len(value)))
	b = append(append(b, key...), value...)
	return binary.BigEndian.AppendUint32(b, rowSum(key, value))
}

// readRows decodes a chunk. The rows alias b.
func readRows(b []byte) ([]Row, error) {
	var rows []Row
	for len(b) > 0 {
		key, n := binary.Uvarint(b)
		if n <= 0 {
			return nil, fmt.Errorf("%w: invalid key length", errChunk)
		}
		b = b[n:]
		value, n := binary.Uvarint(b)
		if n <= 0 {
			return nil, fmt.Errorf("%w: invalid value length", errChunk)
		}
		b = b[n:]
		if have := uint64(len(b)); key > have || value > have-key || have-key-value < crc32.Size {
			return nil, fmt.Errorf("%w: truncated row", errChunk)
		}
		r := Row{b[:key:key], b[key : key+value : key+value]}
		if b = b[key+value:]; binary.BigEndian.Uint32(b) != rowSum(r.Key, r.Value) {
			return nil, fmt.Errorf("%w: checksum mismatch in row %x", errChunk, r.Key)
		}
		b = b[crc32.Size:]
		rows = append(rows, r)
	}
	return rows, nil
}
