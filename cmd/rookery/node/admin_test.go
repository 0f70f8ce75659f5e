package node

import (
	"encoding/json"
	"net/http/httptest"
	"runtime"
	"runtime/metrics"
	"testing"
)

// Who asks for a collection is told of its pause, and causes no other.
func TestCollect(t *testing.T) {
	otherStops := func() (n uint64) {
		s := []metrics.Sample{{Name: "/sched/pauses/total/other:seconds"}}
		metrics.Read(s)
		for _, count := range s[0].Value.Float64Histogram().Counts {
			n += count
		}
		return n
	}
	runtime.GC() // two at least, so that their order shows
	before, answer := otherStops(), httptest.NewRecorder()
	collect(answer, nil)
	if n := otherStops() - before; n != 0 {
		t.Errorf("the program was stopped %d times besides", n)
	}
	var got struct {
		Count    int
		PausesNs []uint64
	}
	if err := json.Unmarshal(answer.Body.Bytes(), &got); err != nil {
		t.Fatal(err)
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	if got.Count < 2 || got.Count > int(m.NumGC) || len(got.PausesNs) != len(m.PauseNs) {
		t.Fatalf("%d collections of %d, and %d pauses", got.Count, m.NumGC, len(got.PausesNs))
	}
	for i := got.Count - 2; i < got.Count; i++ {
		if at := i % len(m.PauseNs); got.PausesNs[at] != m.PauseNs[at] {
			t.Errorf("collection %d paused for %d ns, not %d", i+1, m.PauseNs[at], got.PausesNs[at])
		}
	}
}
