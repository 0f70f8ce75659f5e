package pace

import "math"

const (
	searchPrecision = 1.1 // the lowest rate that fails, over the highest that holds
	searchFloor     = 8   // a search gives up below its first rate divided by this
)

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
