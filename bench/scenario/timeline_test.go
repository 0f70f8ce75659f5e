package scenario

import (
	"context"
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
