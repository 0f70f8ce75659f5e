package pace

import "testing"

// The search ends within a tenth below the capacity, from either side, and gives up on a server that holds nothing.
func TestHighest(t *testing.T) {
	for _, capacity := range []float64{0, 130, 999, 1000, 1500, 45_000} {
		got, err := Highest(1000, capacity >= 1000, func(rate float64) (bool, error) { return rate <= capacity, nil })
		if err != nil || got > capacity || got*1.1 < capacity {
			t.Errorf("capacity %v: got %v, %v", capacity, got, err)
		}
	}
}
