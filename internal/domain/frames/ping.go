package frames

import (
	"bytes"
	"math"

	"google.golang.org/protobuf/encoding/protowire"
)

const (
	pingTag    = 10<<3 | byte(protowire.BytesType)
	serverPong = 12

	// lonePingBytes is the longest message that LonePing looks at.
	lonePingBytes = 64
)

// LonePing reports whether a message is one ping frame, as clients usually write it, and returns its ref.
// It allocates nothing for a ping. Decode reads the pings that it does not recognize.
func (d *Decoder) LonePing(enc Encoding, message []byte) (ref uint32, ok bool) {
	switch {
	case len(message) > lonePingBytes:
		return 0, false
	case enc == Protobuf:
		return lonePingProtobuf(message)
	}
	line, rest, _ := bytes.Cut(message, []byte{'\n'})
	f, valid := d.readJSON(line)
	return f.GetRef(), valid && len(rest) == 0 && f.GetPing() != nil
}

func lonePingProtobuf(message []byte) (ref uint32, ok bool) {
	body, size := protowire.ConsumeBytes(message)
	if size != len(message) {
		return 0, false
	}
	if len(body) > 0 && body[0] == refTag {
		value, n := protowire.ConsumeVarint(body[1:])
		if n < 0 || value > math.MaxUint32 {
			return 0, false
		}
		ref, body = uint32(value), body[1+n:]
	}
	return ref, bytes.Equal(body, []byte{pingTag, 0})
}

// AppendPong appends the frame that answers a ping, in JSON or protobuf.
func AppendPong(dst []byte, enc Encoding, ref uint32) []byte {
	if enc == JSON {
		o := begin(dst, ref, "pong")
		return o.end()
	}
	const emptyBody = 2 // its tag and length
	dst = protowire.AppendVarint(dst, uint64(sizeVarint(uint64(ref))+emptyBody))
	return appendHead(appendVarint(dst, serverRef, uint64(ref)), serverPong, 0)
}
