package scenario

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/bench/report"
)

const (
	metricErasing      = "rookery_store_erasure_running"
	metricErasureBytes = "rookery_store_erasure_written_bytes_total"
)

// backgroundCounters names, for each kind of a node's work in the background, the metrics that grow with that work.
var backgroundCounters = map[string][]string{
	report.Collection: {metricPauses},
	report.Checkpoint: {"rookery_store_rows_written_total", "rookery_store_tombstones_written_total", metricCheckpoints},
	report.Compaction: {"rookery_store_compaction_seconds_total"},
	report.Erasure:    {metricErasureBytes},
}

// markBackground records what the nodes have done in the background between two samples.
func (t *timeline) markBackground(a, b sample) {
	t.mu.Lock()
	defer t.mu.Unlock()
	from, to := t.secondOf(a.at), t.secondOf(b.at)
	for _, work := range report.BackgroundWork {
		grew := func(counter string) bool { return b.metrics[counter] > a.metrics[counter] }
		isErasing := work == report.Erasure && b.metrics[metricErasing] > 0 // a pass may only read
		if !isErasing && !slices.ContainsFunc(backgroundCounters[work], grew) {
			continue
		}

		t.server += ", " + work
		continues := func(s report.Background) bool { return s.Work == work && s.To == from }
		if i := slices.IndexFunc(t.background, continues); i >= 0 {
			t.background[i].To = to
		} else {
			t.background = append(t.background, report.Background{Work: work, From: from, To: to})
		}
	}
}

// secondOf returns a time as the timeline counts it. The caller holds mu.
func (t *timeline) secondOf(at time.Time) float64 {
	return at.Sub(t.began).Round(time.Millisecond).Seconds()
}
