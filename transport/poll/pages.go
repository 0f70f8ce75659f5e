package poll

import "github.com/rookery-im/rookery/internal/slab"

const pageSize = slab.PieceLen

// Pages is a slab that grows without moving its elements, so pointers into it stay valid. The
// garbage collector skips it if T has no pointers.
type Pages[T any] struct {
	source slab.Source[T]
	pages  []*[pageSize]T
}

// Len is how many elements there is room for.
func (p *Pages[T]) Len() int { return len(p.pages) * pageSize }

// At is the element at an index below Len.
func (p *Pages[T]) At(i uint32) *T { return &p.pages[i/pageSize][i%pageSize] }

// Reach grows the slab until it holds index i, and returns that element.
func (p *Pages[T]) Reach(i uint32) *T {
	for int(i) >= p.Len() {
		p.pages = append(p.pages, p.source.Piece())
	}
	return p.At(i)
}

// From returns the elements from index i, which must be below Len, to the end of its page.
func (p *Pages[T]) From(i uint32) []T { return p.pages[i/pageSize][i%pageSize:] }
