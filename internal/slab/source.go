package slab

// PieceLen records are more than the heap puts into one span with others.
const PieceLen = 1024

// A block is a blockPart of the pieces there are, so that what is not cut yet is little waste,
// and blockMost of them at most, since whoever needs the first waits until all are zero.
const blockPart, blockMost = 16, 8

// Source is where slabs of one kind of record have their memory from: blocks that the heap keeps
// apart, cut into pieces and those into pages. A page made by itself lies in a span with whatever
// else is as large. Once that is garbage, as most is that comes with a storm of connections, its
// place is neither used nor given back: half of what the records of a million sessions took.
// And each span takes the collector most of a microsecond, so blocks grow with what there is.
//
// A block lasts as long as any part of it. The zero Source is ready; nil makes each part by itself.
type Source[T any] struct {
	block  [][PieceLen]T // what is left of the last
	piece  []T           // likewise, of the last that is cut into pages
	pieces int           // so far
}

// Piece of records, all zero.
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
