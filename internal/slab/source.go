package slab

// PieceLen records are large enough for the Go heap to give them a span of their own.
const PieceLen = 1024

// A new block has 1/blockPart as many pieces as exist, so that little is unused. It has at
// most blockMost, because the caller waits while the block is zeroed.
const blockPart, blockMost = 16, 8

// Source allocates memory for slabs of one record type. It cuts large blocks into pieces, and
// pieces into pages. A page allocated alone would share a span with other objects of its size,
// and keep that span alive after they have died. After a reconnect storm, that waste was half
// the size of a million sessions' records. Blocks grow with the total because each span costs
// the collector almost a microsecond.
//
// A block lives as long as any part of it. The zero Source is ready to use; a nil one
// allocates each part singly.
type Source[T any] struct {
	block  [][PieceLen]T // the rest of the newest block
	piece  []T           // the rest of the piece that is being cut into pages
	pieces int           // pieces handed out
}

// Piece returns PieceLen zeroed records.
func (s *Source[T]) Piece() *[PieceLen]T {
	if s == nil {
		return new([PieceLen]T)
	}
	if len(s.block) == 0 {
		s.block = make([][PieceLen]T, min(max(s.pieces/blockPart, 1), blockMost))
	}
	p := &s.block[0]
	s.block = s.block[1:]
	s.pieces++
	return p
}

func (s *Source[T]) page() *[pageLen]T {
	if s == nil {
		return new([pageLen]T)
	}
	if len(s.piece) == 0 {
		s.piece = s.Piece()[:]
	}
	p := (*[pageLen]T)(s.piece)
	s.piece = s.piece[pageLen:]
	return p
}
