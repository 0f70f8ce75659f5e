package report

import "testing"

// One slow phase must not decide a ratio, and a missing figure must not become NaN.
func TestStoreRatiosAreOfMedians(t *testing.T) {
	var small, large Store
	small.Summarize([]Phase{{ServerCPUPerMillion: 10}, {ServerCPUPerMillion: 90}, {ServerCPUPerMillion: 20}}, Phase{}, []float64{1, 9, 2})
	large.Summarize([]Phase{{ServerCPUPerMillion: 30}}, Phase{}, []float64{8})
	if got, want := large.Over(&small), (Store{MessageMicros: 1.5, RestartSeconds: 4}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
