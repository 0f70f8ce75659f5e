package mailbox

import "github.com/rookery-im/rookery/internal/domain/limits"

// ResultsInRow is how many results of a device's sends share a row, which each send
// rewrites. With one row for each, they would be most of a checkpoint. With more in a row,
// the log would grow.
const ResultsInRow = 4

// resultRows is the size of the ring of rows: those that the window spans, and the one
// that is filling.
const resultRows = limits.IdempotencyWindow/ResultsInRow + 1

// ResultRow is the row that holds the result of a device's n-th accepted send, counted
// from 1.
func ResultRow(n uint64) byte { return byte((n - 1) / ResultsInRow % resultRows) }

// ResultsAt returns which results a row holds after this many accepted sends: count of
// them, from number first. The count is 0 for a row that has not been written.
func ResultsAt(row byte, accepted uint64) (first uint64, count int) {
	if row >= resultRows || accepted == 0 {
		return 0, 0
	}
	newest := (accepted - 1) / ResultsInRow
	behind := (newest%resultRows + resultRows - uint64(row)) % resultRows
	switch {
	case behind > newest:
		return 0, 0
	case behind == 0:
		count = int((accepted-1)%ResultsInRow) + 1
	default:
		count = ResultsInRow
	}
	return (newest-behind)*ResultsInRow + 1, count
}
