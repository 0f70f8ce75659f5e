package streak

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A stray failure must not degrade a cluster, nor must an outage that nobody can see end.
func TestOnlyRecentFailuresInARowCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f Failures
		down := errors.New("down")
		for i, step := range []struct{ result, want error }{{down, nil}, {down, nil}, {nil, nil}, {down, nil}, {down, nil}, {down, down}} {
			if f.Note(step.result); !errors.Is(f.Err(), step.want) {
				t.Fatalf("after call %d: %v", i, f.Err())
			}
		}
		time.Sleep(shownFor)
		if err := f.Err(); err != nil {
			t.Errorf("long after the last call: %v", err)
		}
		if f.Note(down); f.Err() == nil {
			t.Error("the next failure does not continue the outage")
		}
	})
}
