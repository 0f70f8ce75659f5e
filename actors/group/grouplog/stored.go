package grouplog

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// SearchRun is how many orders a search reads upwards, before it goes further back.
const SearchRun = 1024

// Stored is the part of a log that a query may read.
type Stored struct {
	First, Last uint64
	Gaps        []*storepb.Range
}

// below returns the previous order that is in no gap.
func (l Stored) below(order uint64) uint64 {
	order--
	for _, gap := range slices.Backward(l.Gaps) {
		if gap.GetFirst() <= order && order <= gap.GetLast() {
			order = gap.GetFirst() - 1
		}
	}
	return order
}

// Search visits runs of entries, the newest run first, from an order down to floor(), which visit may
// raise. It returns the order at which to go on, or 0.
func (l Stored) Search(
	rows actor.Rows, from uint64, floor func() uint64, visit func(*storepb.Entry),
) (next uint64, err error) {
	for count, size := 0, 0; from >= max(l.First, floor()) && err == nil; count += SearchRun {
		if count >= limits.LogScanEntries || size >= limits.LogScanBytes {
			return from, nil
		}
		after := max(max(l.First, floor())-1, from-min(from, SearchRun))
		err = ReadRange(rows, after, from, func(e *storepb.Entry) error {
			size += len(MessageOf(e).GetPayload())
			visit(e)
			return nil
		})
		from = l.below(after + 1)
	}
	return 0, err
}
