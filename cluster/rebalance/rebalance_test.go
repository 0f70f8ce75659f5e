package rebalance

import (
	"slices"
	"testing"
)

// A degraded node leads only if no other can. Otherwise the order stays.
func TestHealthyFirst(t *testing.T) {
	for _, c := range []struct{ nodes, degraded, want []uint16 }{
		{[]uint16{3, 1, 2}, nil, []uint16{3, 1, 2}},
		{[]uint16{3, 1, 2}, []uint16{3}, []uint16{1, 2, 3}},
		{[]uint16{3, 1, 2}, []uint16{1, 3}, []uint16{2, 3, 1}},
		{[]uint16{3}, []uint16{3}, []uint16{3}},
		{nil, []uint16{3}, nil},
	} {
		given := slices.Clone(c.nodes)
		if got := healthyFirst(c.nodes, func(n uint16) bool { return slices.Contains(c.degraded, n) }); !slices.Equal(got, c.want) || !slices.Equal(c.nodes, given) {
			t.Errorf("%v without %v: %v, want %v", given, c.degraded, got, c.want)
		}
	}
}
