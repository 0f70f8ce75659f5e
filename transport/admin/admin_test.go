package admin

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/metrics"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// POST /debug/gc reports the pause of its collection and causes no other pause.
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
	collectGarbage(answer, nil)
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

func TestHandle(t *testing.T) {
	for _, c := range []struct {
		success, want int
		err           error
		body          string
	}{
		{http.StatusCreated, http.StatusCreated, nil, `{"n":1}`},
		{http.StatusNoContent, http.StatusNoContent, nil, ""},
		{http.StatusOK, http.StatusServiceUnavailable, errors.New("busy"), `{"error":"busy"}`},
		{http.StatusOK, http.StatusConflict, WithStatus(http.StatusConflict, errors.New("no")), `{"error":"no"}`},
	} {
		a, w := New(Config{Metrics: prometheus.NewRegistry()}), httptest.NewRecorder()
		a.Handle("POST /v1/x", c.success, func(*http.Request) (any, error) { return map[string]int{"n": 1}, c.err })
		a.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/v1/x", nil))
		if got := strings.TrimSpace(w.Body.String()); w.Code != c.want || got != c.body {
			t.Errorf("got %d %s, want %d %s", w.Code, got, c.want, c.body)
		}
	}
}
