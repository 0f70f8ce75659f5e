// Package slab keeps very many small records that are never gone through at
// once: idle sessions, sleeping users. A [Slab] holds them in pages, so that to
// grow copies none of them, and of a record type without pointers the garbage
// collector looks at no page however many there are (a million small objects
// took 851 ms to collect, flat pages 10 ms). An [Index] finds them by what is in
// them, without a second copy of their keys, and grows a part at a time: there
// is no moment in which a million records are moved.
//
// Records have numbers from 1; 0 is none. Nothing here is safe for use by more
// than one goroutine.
package slab

import "github.com/rookery-im/rookery/internal/invariant"

// A slab grows by pages until it has as many records as a piece, and by pieces from then on: the
// last page of each of many small slabs is no waste, and a large one has few pointers to its records.
// The collector takes a tenth of a microsecond for each.
const pageLen = 64

// Slab of records. The zero Slab is empty and ready.
type Slab[T any] struct {
	source *Source[T] // nil: each page or piece is made by itself
	pages  []*[pageLen]T
	pieces []*[PieceLen]T
	last   uint32 // highest number that was ever taken
	free   []*[pageLen]uint32
	spare  uint32 // numbers in free
}

// Of is an empty slab whose memory comes from a source, which others may share.
func Of[T any](s *Source[T]) Slab[T] { return Slab[T]{source: s} }

// Len is how many records are taken.
func (s *Slab[T]) Len() int { return int(s.last - s.spare) }

// Last is the highest number that was ever taken.
func (s *Slab[T]) Last() uint32 { return s.last }

// At is the record of a number; a pointer to it stays good until it is given back.
func (s *Slab[T]) At(n uint32) *T {
	if n--; n < PieceLen {
		return &s.pages[n/pageLen][n%pageLen]
	}
	return &s.pieces[n/PieceLen-1][n%PieceLen]
}

// Take a record, zero.
func (s *Slab[T]) Take() (uint32, *T) {
	if s.spare > 0 {
		s.spare--
		n := s.free[s.spare/pageLen][s.spare%pageLen]
		if keep := int(s.spare)/pageLen + 2; keep < len(s.free) { // one page more than is used
			s.free[keep] = nil
			s.free = s.free[:keep]
		}
		return n, s.At(n)
	}
	if int(s.last) == s.Records() {
		s.grow()
	}
	s.last++
	return s.last, s.At(s.last)
}

func (s *Slab[T]) grow() {
	if s.last < PieceLen {
		s.pages = append(s.pages, s.source.page())
	} else {
		s.pieces = append(s.pieces, s.source.Piece())
	}
}

// Give a record back.
func (s *Slab[T]) Give(n uint32) {
	invariant.Check(n != 0 && n <= s.last && s.spare < s.last, "slab: record %d of %d given back, %d are free", n, s.last, s.spare)
	*s.At(n) = *new(T)
	if int(s.spare) == len(s.free)*pageLen {
		s.free = append(s.free, new([pageLen]uint32))
	}
	s.free[s.spare/pageLen][s.spare%pageLen] = n
	s.spare++
}

// Records is how many there is room for.
func (s *Slab[T]) Records() int { return len(s.pages)*pageLen + len(s.pieces)*PieceLen }
