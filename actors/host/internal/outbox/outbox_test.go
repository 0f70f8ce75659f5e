package outbox

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func TestInboxClassifies(t *testing.T) {
	p := InPair{Taken: 5, Committed: 4}
	for number, want := range map[uint64]Verdict{1: StepKnown, 5: StepKnown, 6: StepNext, 7: StepGap} {
		if got := p.Classify(number); got != want {
			t.Errorf("#%d is %v, want %v", number, got, want)
		}
	}
	asked := []bool{p.ShouldRequest(0, time.Second), p.ShouldRequest(999, time.Second), p.ShouldRequest(1000, time.Second)}
	if want := []bool{true, false, true}; !slices.Equal(asked, want) {
		t.Errorf("asked %v, want %v", asked, want)
	}
}

func TestOutboxConfirms(t *testing.T) {
	o := New(limits.OutboxSteps)
	for range 3 {
		n := o.Give(2)
		if !o.Commit(2, n, &storepb.Step{}, 0) {
			t.Fatalf("#%d is not sent", n)
		}
	}
	o.Give(2) // not committed
	for _, c := range []struct {
		number uint64
		news   bool
		left   int
	}{{0, false, 3}, {2, true, 1}, {1, false, 1}, {4, false, 1}, {3, true, 0}} {
		if got := o.Confirm(2, c.number, 0); got != c.news || len(o.Pair(2).Window) != c.left {
			t.Errorf("confirm #%d: news %v, %d left, want %v, %d", c.number, got, len(o.Pair(2).Window), c.news, c.left)
		}
	}
	o.Rollback()
	if got := o.Give(2); got != 4 {
		t.Errorf("gave #%d, want #4", got)
	}
}
