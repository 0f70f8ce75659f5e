package node

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/route"
)

// A storm of logins also makes goroutines wake late, and so does a single pause. Neither counts as a lack of CPU time.
func TestCPUWait(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		late int // how many samples are late
		used time.Duration
		want route.Reading
	}{
		"starved":     {cpuSamples / 2, 50 * ms, route.Reading{Wait: 100 * ms}},
		"busy":        {cpuSamples, 600 * ms, route.Reading{Wait: 100 * ms, Excused: true}},
		"paused once": {1, 0, route.Reading{Excused: true}},
	} {
		var w cpuWait
		for i := range cpuSamples {
			took := 500 * ms
			if i < c.late {
				took += 100 * ms
			}
			w.note(500*ms, took, c.used)
		}
		if got := w.reading(); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
