package pace

import (
	"math"
	"time"
)

const (
	searchPrecision = 1.1 // the lowest rate that fails, over the highest that holds
	searchFloor     = 8   // a search gives up below its first rate divided by this
)

// ConfirmFor is how long a rate must hold to be reported. A shorter phase can fall between two
// garbage collections, or end before a queue has grown.
const ConfirmFor = 30 * time.Second

// Trial offers a rate for one phase, and reports whether it held.
type Trial func(rate float64, during time.Duration) (bool, error)

// HighestConfirmed returns the highest rate that held for at least ConfirmFor, or 0 if none did.
// It finds a candidate with phases of the given duration. If that fails a long phase, it searches
// below it with long phases.
func HighestConfirmed(first float64, held bool, during time.Duration, try Trial) (float64, error) {
	short := func(rate float64) (bool, error) { return try(rate, during) }
	long := func(rate float64) (bool, error) { return try(rate, ConfirmFor) }

	candidate, err := Highest(first, held, short)
	if err != nil || candidate == 0 || during >= ConfirmFor {
		return candidate, err
	}

	confirmed, err := long(candidate)
	if err != nil {
		return 0, err
	}
	if confirmed {
		return candidate, nil
	}
	return Highest(candidate, false, long)
}

// Highest returns the highest rate that holds, to within a tenth, or 0 if none does. It starts
// from a rate whose outcome is known, doubles or halves it until the outcome changes, and bisects.
func Highest(first float64, held bool, try func(rate float64) (bool, error)) (best float64, err error) {
	failed := math.Inf(1)
	for rate := first; err == nil; held, err = try(rate) {
		if held {
			best = rate
		} else {
			failed = rate
		}
		switch {
		case failed <= best*searchPrecision, failed <= first/searchFloor:
			return best, nil
		case math.IsInf(failed, 1):
			rate *= 2
		case best == 0:
			rate /= 2
		default:
			rate = math.Sqrt(best * failed)
		}
	}
	return 0, err
}
