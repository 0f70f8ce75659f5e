package route

import (
	"fmt"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Conn identifies a connection, an event stream or a REST request across the
// cluster:
//
//	bit  63      set for a REST request
//	bit  62      set for an event stream
//	bits 46..61  the node's number
//	bits 40..45  the low bits of the node's incarnation
//	bits 36..39  the loop, which only the node itself reads
//	bits 0..35   the id within the loop
//
// The incarnation keeps a restarted node's ids apart from its earlier ones, so that
// leaders can evict those gradually.
type Conn = uint64

const (
	localBits       = limits.ConnGenerationBits + limits.ConnIndexBits
	localMask       = 1<<localBits - 1
	incarnationMask = 1<<limits.ConnIncarnationBits - 1
	loopMask        = (limits.Loops - 1) << localBits
	incarnationAt   = localBits + limits.ConnLoopBits
	nodeAt          = incarnationAt + limits.ConnIncarnationBits

	streamBit  = 1 << 62
	requestBit = 1 << 63
)

// Incarnations is how many successive incarnations of a node have distinct ids.
const Incarnations = 1 << limits.ConnIncarnationBits

// IDPrefix turns a node's local ids into cluster-wide ones. The zero value belongs
// to no node.
type IDPrefix struct{ bits uint64 }

// NewIDPrefix returns the prefix of one incarnation of a node.
func NewIDPrefix(node uint16, incarnation uint64) IDPrefix {
	return IDPrefix{uint64(node)<<nodeAt | (incarnation&incarnationMask)<<incarnationAt}
}

// OfLoop returns the prefix of one of the node's loops. NewIDPrefix gives the first's.
func (s IDPrefix) OfLoop(loop int) IDPrefix {
	return IDPrefix{s.bits&^loopMask | uint64(loop)<<localBits}
}

func loopOf(c Conn) int { return int(c & loopMask >> localBits) }

// Node returns the node's number.
func (s IDPrefix) Node() uint16 { return Node(s.bits) }

// Connection returns the id of a local WebSocket.
func (s IDPrefix) Connection(local uint64) Conn { return s.bits | local&localMask }

// Stream returns the id of a local event stream.
func (s IDPrefix) Stream(local uint64) Conn { return streamBit | s.bits | local&localMask }

// Request returns the id of a local REST request.
func (s IDPrefix) Request(local uint64) Conn { return requestBit | s.bits | local&localMask }

// Ours reports whether an id belongs to this node and incarnation.
func (s IDPrefix) Ours(c Conn) bool {
	return c&^(streamBit|requestBit|loopMask|localMask) == s.bits&^loopMask
}

// Node returns the number of the node that an id belongs to.
func Node(c Conn) uint16 { return uint16(c >> nodeAt) } // the conversion drops the two flag bits

// LocalID returns the id within its loop.
func LocalID(c Conn) uint64 { return c & localMask }

// IsStream reports whether c is an event stream.
func IsStream(c Conn) bool { return c&streamBit != 0 }

// IsRequest reports whether c is a REST request.
func IsRequest(c Conn) bool { return c&requestBit != 0 }

// sameIncarnation reports whether an id may belong to that incarnation of its node.
func sameIncarnation(c Conn, incarnation uint64) bool {
	return c>>incarnationAt&incarnationMask == incarnation&incarnationMask
}

// Name formats an id for logs.
func Name(c Conn) string {
	kind := "connection"
	switch {
	case IsRequest(c):
		kind = "request"
	case IsStream(c):
		kind = "stream"
	}
	return fmt.Sprintf("%s %d at node %d, incarnation %d", kind, LocalID(c), Node(c), c>>incarnationAt&incarnationMask)
}
