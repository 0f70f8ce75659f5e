package pace

import (
	"testing"
	"time"
)

// The search ends within a tenth below the capacity, from either side, and gives up on a server that holds nothing.
func TestHighest(t *testing.T) {
	for _, capacity := range []float64{0, 130, 999, 1000, 1500, 45_000} {
		got, err := Highest(1000, capacity >= 1000, func(rate float64) (bool, error) { return rate <= capacity, nil })
		if err != nil || got > capacity || got*1.1 < capacity {
			t.Errorf("capacity %v: got %v, %v", capacity, got, err)
		}
	}
}

// A server can bear more for seconds than for half a minute. Only the second is reported, at the cost of few long phases.
func TestHighestConfirmed(t *testing.T) {
	for name, c := range map[string]struct {
		during           time.Duration
		burst, sustained float64
		longPhases       int
	}{
		"the candidate holds":      {4 * time.Second, 3600, 3600, 1},
		"a lower rate holds":       {4 * time.Second, 3600, 1900, 5},
		"nothing holds for long":   {4 * time.Second, 3600, 0, 4},
		"nothing holds at all":     {4 * time.Second, 0, 0, 0},
		"the phases are long ones": {30 * time.Second, 3600, 1900, 4},
	} {
		longPhases, heldLong := 0, 0.0
		got, err := HighestConfirmed(1000, c.burst >= 1000, c.during, func(rate float64, during time.Duration) (bool, error) {
			if during < 30*time.Second {
				return rate <= c.burst, nil
			}
			longPhases++
			if rate <= c.sustained {
				heldLong = rate
			}
			return rate <= c.sustained, nil
		})
		if err != nil || got != heldLong || got*1.1 < c.sustained {
			t.Errorf("%s: got %v, %v; a long phase held %v", name, got, err, heldLong)
		}
		if longPhases != c.longPhases {
			t.Errorf("%s: %d long phases, want %d", name, longPhases, c.longPhases)
		}
	}
}
