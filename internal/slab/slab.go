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

// pageLen is small enough that the last page of each of many slabs is no waste.
const pageLen = 64

// Source is where slabs of one kind of record have their pages from, cut from
// pieces of memory that the heap keeps apart. A page made by itself lies in a span
// with whatever else is as large. Once that is garbage, as most is that comes with a
// storm of connections, its place is neither used nor given back: half of what the
// records of a million sessions took. The zero Source is ready.
type Source[T any] struct{ rest [][pageLen]T }

// pieceLen pages are more than the heap puts into one span with others.
const pieceLen = 16

func (s *Source[T]) page() *[pageLen]T {
	if len(s.rest) == 0 {
		s.rest = make([][pageLen]T, pieceLen)
	}
	p := &s.rest[0]
	s.rest = s.rest[1:]
	return p
}

// Slab of records. The zero Slab is empty and ready.
type Slab[T any] struct {
	source *Source[T] // nil: each page is made by itself
	pages  []*[pageLen]T
	last   uint32 // highest number that was ever taken
	free   []*[pageLen]uint32
	spare  uint32 // numbers in free
}

// Of is an empty slab whose pages come from a source, which others may share: many
// small slabs then waste no more than one. A piece lasts as long as any page of it.
func Of[T any](s *Source[T]) Slab[T] { return Slab[T]{source: s} }

// Len is how many records are taken.
func (s *Slab[T]) Len() int { return int(s.last - s.spare) }

// Last is the highest number that was ever taken.
func (s *Slab[T]) Last() uint32 { return s.last }

// At is the record of a number; a pointer to it stays good until it is given back.
func (s *Slab[T]) At(n uint32) *T { return &s.pages[(n-1)/pageLen][(n-1)%pageLen] }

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
	if int(s.last) == len(s.pages)*pageLen {
		s.pages = append(s.pages, s.page())
	}
	s.last++
	return s.last, s.At(s.last)
}

func (s *Slab[T]) page() *[pageLen]T {
	if s.source == nil {
		return new([pageLen]T)
	}
	return s.source.page()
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
func (s *Slab[T]) Records() int { return len(s.pages) * pageLen }
