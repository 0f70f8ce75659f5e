package slab

import (
	"encoding/binary"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/invariant"
)

// InlineName is the length up to which a Name holds its id itself.
const InlineName = 23

// Name is the id of a user or group as a field of a record, without a pointer.
type Name struct {
	size   uint8
	inline [InlineName]byte // for a longer id, its number in Names
}

// Empty reports whether the name has no id, as in a free record.
func (n *Name) Empty() bool { return n.size == 0 }

func (n *Name) number() uint32 { return binary.LittleEndian.Uint32(n.inline[:]) }

// LongName is the record of an id that does not fit into a Name.
type LongName [limits.UserID]byte

// Names makes and reads names, and stores the long ones. The zero value is ready to use.
type Names struct{ Long Slab[LongName] }

// Make returns a name for an id. The caller must Free it.
func (s *Names) Make(id string) Name {
	invariant.Check(len(id) <= limits.UserID, "slab: a name of %d bytes", len(id))
	n := Name{size: uint8(len(id))}
	if len(id) <= InlineName {
		copy(n.inline[:], id)
		return n
	}
	number, long := s.Long.Take()
	copy(long[:], id)
	binary.LittleEndian.PutUint32(n.inline[:], number)
	return n
}

// Free releases the memory of a name.
func (s *Names) Free(n *Name) {
	if n.size > InlineName {
		s.Long.Give(n.number())
	}
}

// ID returns a copy of a name's id.
func (s *Names) ID(n *Name) string { return string(s.text(n)) }

// Is reports whether a name has the id.
func (s *Names) Is(n *Name, id string) bool { return string(s.text(n)) == id }

func (s *Names) text(n *Name) []byte {
	if n.size > InlineName {
		return s.Long.At(n.number())[:n.size]
	}
	return n.inline[:n.size]
}

// Bytes returns the memory that the long ids use.
func (s *Names) Bytes() int { return limits.UserID * s.Long.Records() }
