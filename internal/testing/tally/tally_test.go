package tally

import (
	"testing"
)

type recorder struct {
	testing.TB
	errors int
}

func (r *recorder) Errorf(string, ...any) { r.errors++ }

// A check that was always excused has proved nothing, even where it held.
func TestExcusedCasesAreNoRuns(t *testing.T) {
	c := Counts{}
	if !c.Passes("order", true, "clocks") || !c.Passes("order", false, If(false, "drops"), "clocks") {
		t.Error("an excused case fails")
	}
	if c.Passes("loss", false, If(false, "drops")) {
		t.Error("a broken case passes without an excuse")
	}
	want := "\n       1 ran: loss\n       0 ran: order\n       2     excused, 1 of them in need: clocks"
	if c.String() != want {
		t.Errorf("got %s\nwant %s", c, want)
	}

	for seeds, want := range map[int]int{3: 0, 4: 1, 8: 2} {
		r := &recorder{TB: t}
		if c.Require(r, seeds, Floor{"order", 1, 4}, Floor{"loss", 1, 4}); r.errors != want {
			t.Errorf("%d seeds: %d checks are below their floors, want %d", seeds, r.errors, want)
		}
	}
}
