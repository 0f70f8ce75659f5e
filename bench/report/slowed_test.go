package report

import "testing"

// The ranks are those of any table of the sign test, one-sided at 5 %.
func TestCertainRank(t *testing.T) {
	for n, want := range map[int]int{1: 0, 4: 0, 5: 1, 7: 1, 8: 2, 11: 3, 13: 4, 20: 6, 100: 42} {
		if got := certainRank(n); got != want {
			t.Errorf("of %d: %d, want %d", n, got, want)
		}
	}
}

func TestSlowedBy(t *testing.T) {
	ones := []float64{1, 1, 1, 1, 1, 1, 1, 1}
	for _, c := range []struct {
		name          string
		with, control []float64
		want          string
	}{
		{"a machine that changes", []float64{1, 2, 3, 4, 5}, []float64{1, 2, 3, 4, 5}, "x1.00 (1.00 to 1.00) within"},
		{"the node, on such a machine", []float64{1.3, 2.6, 3.9, 5.2, 6.5}, []float64{1, 2, 3, 4, 5}, "x1.30 (1.30 to 1.30) BEYOND"},
		{"one stall in eight", []float64{1, 1, 9, 1, 1, 1, 1, 1}, ones, "x1.00 (1.00 to 1.00) within"},
		{"two", []float64{1, 1, 9, 1, 1, 9, 1, 1}, ones, "x1.00 (1.00 to 9.00) open"},
		{"too few rounds", ones[:4], ones[:4], "x1.00 open"},
		{"a round without a delivery", []float64{1, 0, 1, 1, 1}, ones[:5], "nothing to compare"},
	} {
		if got := SlowedBy(c.with, c.control).String(); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}
