package scenario

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// silentWorker is a worker whose devices get nothing.
type silentWorker struct{ load.Worker }

func (silentWorker) Do(context.Context, load.Order) (load.Reply, error) {
	return load.Reply{Status: load.Status{Now: time.Now().UnixNano()}}, nil
}

// In an outage nothing is delivered, and the line of that second must not show a latency of 0 ms.
func TestSecondWithoutDeliveries(t *testing.T) {
	var out strings.Builder
	line := timeline{out: &out, world: &World{fleet: load.Fleet{silentWorker{}}}, began: time.Now()}
	line.record()
	if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, "p50 - p99 - ms") {
		t.Errorf("got %q", got)
	}
}

// A checkpoint that writes in several seconds is one stretch, and each collection is marked in its second.
func TestTimelineMarksBackgroundWork(t *testing.T) {
	line := timeline{began: time.Now()}
	var last sample
	for second, counts := range []struct{ collections, rows float64 }{{7, 50}, {8, 50}, {8, 60}, {9, 70}, {9, 70}} {
		now := sample{
			at:      line.began.Add(time.Duration(second) * time.Second),
			metrics: target.Metrics{metricPauses: counts.collections, "rookery_store_rows_written_total": counts.rows},
		}
		if second > 0 {
			line.markBackground(last, now)
		}
		last = now
	}

	want := []report.Background{{Work: "collection", From: 0, To: 1}, {Work: "checkpoint", From: 1, To: 3}, {Work: "collection", From: 2, To: 3}}
	if !slices.Equal(line.background, want) {
		t.Errorf("got %v, want %v", line.background, want)
	}
}

// instantWorker is a worker whose first message is accepted as soon as it is told to send.
type instantWorker struct {
	load.Worker
	status load.Status
}

func (w *instantWorker) Do(_ context.Context, o load.Order) (load.Reply, error) {
	if o.Drive != nil {
		w.status.Tally.Accepted++
	}
	return load.Reply{Status: w.status}, nil
}

// A message of the first phase is not counted as one of the setup, however soon it is accepted.
func TestSetupEndsBeforeTheFirstPhaseSends(t *testing.T) {
	const setupMessages = 7
	worker := &instantWorker{}
	worker.status.Tally.Accepted = setupMessages
	w := &World{env: &Env{timeline: &timeline{}}, fleet: load.Fleet{worker}, flows: [][]load.Span{{{To: 1}}}}

	errWarmedUp := errors.New("the test ends after the warm-up")
	_, err := w.Measure(t.Context(), PhaseSpec{Warmed: func(context.Context) error { return errWarmedUp }})
	if !errors.Is(err, errWarmedUp) {
		t.Fatal(err)
	}
	if got := w.env.timeline.setup; got != setupMessages {
		t.Errorf("%d messages of the setup, want %d", got, setupMessages)
	}
}
