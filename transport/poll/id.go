package poll

import (
	"fmt"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// ID names a connection: a generation and an index, in the lowest IDBits bits. Callers may use
// the higher bits to name its owner. Zero is not valid.
type ID uint64

// The parts of an ID.
const (
	indexBits      = limits.ConnIndexBits
	generationBits = limits.ConnGenerationBits

	IDBits = indexBits + generationBits
)

// MakeID joins the parts of an ID.
func MakeID(index, generation uint32) ID { return ID(generation)<<indexBits | ID(index) }

// Index is the connection's position in tables. It is reused after a close.
func (id ID) Index() uint32 { return uint32(id & (1<<indexBits - 1)) }

// Generation tells apart the connections that had the same index.
func (id ID) Generation() uint32 { return uint32(id >> indexBits) }

// String is index.generation.
func (id ID) String() string { return fmt.Sprintf("%d.%d", id.Index(), id.Generation()) }
