package scenario

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/bench/load"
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
