// Package ranges handles sorted, disjoint lists of orders. No function changes its
// arguments, since rows and messages may refer to them.
package ranges

import (
	"cmp"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// bounded merges the closest ranges until at most limits.UndeliveredRanges are left. It
// may change r, which must be a fresh list.
func bounded(r []*storepb.Range) []*storepb.Range {
	for len(r) > limits.UndeliveredRanges {
		r = mergeAt(r, closest(r), ^uint64(0))
	}
	return r
}

// Union merges two lists. The result is bounded.
func Union(a, b []*storepb.Range) []*storepb.Range {
	if len(a) == 0 || len(b) == 0 {
		return Join(a, b)
	}
	return bounded(Join(a, b))
}

// Join merges two lists exactly.
func Join(a, b []*storepb.Range) []*storepb.Range {
	if len(b) == 0 {
		return a
	}
	if len(a) == 0 {
		return b
	}
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y *storepb.Range) int { return cmp.Compare(x.GetFirst(), y.GetFirst()) })
	out := all[:1]
	for _, r := range all[1:] {
		last := out[len(out)-1]
		switch {
		case r.GetFirst() > last.GetLast()+1:
			out = append(out, r)
		case r.GetLast() > last.GetLast():
			out[len(out)-1] = &storepb.Range{First: last.GetFirst(), Last: r.GetLast()}
		}
	}
	return out
}

// position finds the range that holds an order, or the place where one would be inserted.
func position(r []*storepb.Range, order uint64) (int, bool) {
	return slices.BinarySearchFunc(r, order, func(r *storepb.Range, o uint64) int {
		switch {
		case r.GetLast() < o:
			return -1
		case r.GetFirst() > o:
			return 1
		}
		return 0
	})
}

// Insert adds an order.
func Insert(r []*storepb.Range, order uint64) []*storepb.Range {
	i, found := position(r, order)
	if found {
		return r
	}
	r = slices.Insert(slices.Clone(r), i, &storepb.Range{First: order, Last: order})
	return mergeAt(mergeAt(r, i, 1), i-1, 1)
}

// mergeAt makes ranges i and i+1 one where they are at most gap apart.
func mergeAt(r []*storepb.Range, i int, gap uint64) []*storepb.Range {
	if i < 0 || i+1 >= len(r) || r[i+1].GetFirst()-r[i].GetLast() > gap {
		return r
	}
	r[i] = &storepb.Range{First: r[i].GetFirst(), Last: r[i+1].GetLast()}
	return slices.Delete(r, i+1, i+2)
}

func closest(r []*storepb.Range) int {
	best := 0
	for i := 1; i+1 < len(r); i++ {
		if r[i+1].GetFirst()-r[i].GetLast() < r[best+1].GetFirst()-r[best].GetLast() {
			best = i
		}
	}
	return best
}

// InsertBounded is Insert, but past the limit it merges the two closest ranges.
func InsertBounded(r []*storepb.Range, order uint64) []*storepb.Range {
	return bounded(Insert(r, order))
}

// Contains reports whether an order is in one of the ranges.
func Contains(r []*storepb.Range, order uint64) bool {
	_, found := position(r, order)
	return found
}

// Equal reports whether two lists have the same ranges.
func Equal(a, b []*storepb.Range) bool {
	return slices.EqualFunc(a, b, func(x, y *storepb.Range) bool {
		return x.GetFirst() == y.GetFirst() && x.GetLast() == y.GetLast()
	})
}

// Within returns the parts of the ranges from first to last.
func Within(r []*storepb.Range, first, last uint64) []*storepb.Range {
	var out []*storepb.Range
	for _, x := range r {
		if from, to := max(x.GetFirst(), first), min(x.GetLast(), last); from <= to {
			out = append(out, &storepb.Range{First: from, Last: to})
		}
	}
	return out
}

// Split divides the orders of the ranges into those that are listed, and the others. The list is ascending.
func Split(r []*storepb.Range, list []uint64) (listed, others []*storepb.Range) {
	for _, x := range r {
		next := x.GetFirst()
		for i, _ := slices.BinarySearch(list, next); i < len(list) && list[i] <= x.GetLast(); i++ {
			if list[i] > next {
				others = append(others, &storepb.Range{First: next, Last: list[i] - 1})
			}
			listed = mergeAt(append(listed, &storepb.Range{First: list[i], Last: list[i]}), len(listed)-1, 1)
			next = list[i] + 1
		}
		if next <= x.GetLast() {
			others = append(others, &storepb.Range{First: next, Last: x.GetLast()})
		}
	}
	return listed, others
}
