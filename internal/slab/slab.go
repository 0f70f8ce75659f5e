// Package slab stores very many small records, such as hibernated sessions and users. A [Slab]
// holds them in pages, so growing copies nothing. If the record type has no pointers, the
// garbage collector does not scan the pages: a million small objects took 851 ms to collect,
// and flat pages 10 ms. An [Index] finds records by content without a second copy of their
// keys, and grows one part at a time, so it never pauses to move a million records.
//
// Records are numbered from 1; 0 means none. Nothing here is safe for concurrent use.
package slab

import "github.com/rookery-im/rookery/internal/invariant"

// A slab grows by pages up to PieceLen records, and by pieces after that. So a small slab
// wastes little, and a large one has few pointers, each of which costs the collector 0.1 µs.
const pageLen = 64

// Slab holds records. The zero value is ready to use.
type Slab[T any] struct {
	source *Source[T] // nil: pages and pieces are allocated singly
	pages  []*[pageLen]T
	pieces []*[PieceLen]T
	last   uint32 // highest number that was ever taken
	free   []*[pageLen]uint32
	spare  uint32 // numbers in free
}

// Of returns an empty slab that allocates from s, which several slabs may share.
func Of[T any](s *Source[T]) Slab[T] { return Slab[T]{source: s} }

// Len returns the number of records in use.
func (s *Slab[T]) Len() int { return int(s.last - s.spare) }

// Last returns the highest number ever taken.
func (s *Slab[T]) Last() uint32 { return s.last }

// At returns a record. The pointer is valid until the record is freed.
func (s *Slab[T]) At(n uint32) *T {
	if n--; n < PieceLen {
		return &s.pages[n/pageLen][n%pageLen]
	}
	return &s.pieces[n/PieceLen-1][n%PieceLen]
}

// Take allocates a zeroed record and returns it with its number.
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

// Give frees a record.
func (s *Slab[T]) Give(n uint32) {
	invariant.Check(n != 0 && n <= s.last && s.spare < s.last, "slab: record %d of %d given back, %d are free", n, s.last, s.spare)
	*s.At(n) = *new(T)
	if int(s.spare) == len(s.free)*pageLen {
		s.free = append(s.free, new([pageLen]uint32))
	}
	s.free[s.spare/pageLen][s.spare%pageLen] = n
	s.spare++
}

// Records returns the slab's capacity.
func (s *Slab[T]) Records() int { return len(s.pages)*pageLen + len(s.pieces)*PieceLen }
