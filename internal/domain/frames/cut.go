package frames

import (
	"bytes"

	"google.golang.org/protobuf/encoding/protowire"
)

// Cut splits frames that Append has joined. The first part has as many as fit into size bytes, and
// at least one. An event stream has no messages, and is not split.
func Cut(joined []byte, enc Encoding, size int) (first, rest []byte) {
	switch {
	case len(joined) <= size || enc == EventStream:
		return joined, nil
	case enc == Protobuf:
		return cutProtobuf(joined, size)
	}

	if end := bytes.LastIndexByte(joined[:size+1], '\n'); end >= 0 {
		return joined[:end], joined[end+1:]
	}
	first, rest, _ = bytes.Cut(joined, []byte{'\n'})
	return first, rest
}

func cutProtobuf(joined []byte, size int) (first, rest []byte) {
	end := 0
	for end < len(joined) {
		_, n := protowire.ConsumeBytes(joined[end:])
		if n < 0 { // Append writes no such bytes
			return joined, nil
		}
		if end > 0 && end+n > size {
			break
		}
		end += n
	}
	return joined[:end], joined[end:]
}
