package mailbox

import (
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// After any number of accepted sends, the rows hold the results of the whole window, each where it
// was written, and no slot serves two sends.
func TestResultRows(t *testing.T) {
	type row struct {
		first uint64
		count int
	}
	stored := map[byte]row{}
	for accepted := range uint64(1000) {
		if accepted > 0 { // each send writes its row whole
			first := (accepted-1)/ResultsInRow*ResultsInRow + 1
			stored[ResultRow(accepted)] = row{first, int(accepted - first + 1)}
		}
		known := map[uint64]bool{}
		for at := range 256 {
			first, count := ResultsAt(byte(at), accepted)
			if stored[byte(at)] != (row{first, count}) {
				t.Fatalf("row %d after %d sends is said to have %d results from %d on, not %+v", at, accepted, count, first, stored[byte(at)])
			}
			for i := range uint64(count) {
				known[first+i] = true
			}
		}
		for n := accepted; n > 0 && accepted-n < limits.IdempotencyWindow; n-- {
			if !known[n] {
				t.Fatalf("after %d sends the result of number %d is lost", accepted, n)
			}
		}
	}
}
