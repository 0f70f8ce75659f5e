package group

import (
	"slices"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Trimming counts through orders, which would never end in the gap of a restore.
func TestTrimJumpsOverGaps(t *testing.T) {
	l, floor := log{head: 1}, (actor.FirstEra + 1).Floor()
	l.append(&output{}, &storepb.Entry{Seq: 1})
	l.skipTo(&output{}, actor.FirstEra.Floor())
	l.skipTo(&output{}, floor)
	l.append(&output{}, &storepb.Entry{Seq: floor + 1})
	var o output
	more := l.trim(&o, l.last)
	if deleted := o.out.Mutations[0].GetProgress().GetDeleted(); more || !slices.Equal(deleted, []uint64{1, floor + 1}) {
		t.Errorf("deleted %d entries, and more is %v", len(deleted), more)
	}
}
