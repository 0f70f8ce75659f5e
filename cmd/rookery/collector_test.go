package main

import (
	"runtime"
	"runtime/metrics"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// A heap of idle sessions gets little room for garbage, and one that is full of pointers gets Go's default.
func TestRoomForGarbageFollowsTheScannedHeap(t *testing.T) {
	for _, c := range []struct {
		liveMiB, scannedMiB uint64
		percent             int
	}{{0, 0, 100}, {50, 5, 100}, {640, 5, 11}, {1000, 50, 21}, {1000, 900, 100}, {1 << 20, 1, 1}} {
		if got := gcPercent(c.liveMiB<<20, c.scannedMiB<<20); got != c.percent {
			t.Errorf("%d MiB live, %d MiB scanned: GOGC is %d, want %d", c.liveMiB, c.scannedMiB, got, c.percent)
		}
	}
}

// GOGC must keep following the heap, because a percentage that suited a large heap is too low for a small one.
func TestCollectorIsAdjustedAfterEachCollection(t *testing.T) {
	percentAfterCollection := func() uint64 {
		runtime.GC()
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	t.Setenv("GOGC", "")
	defer fitGarbageToScannedHeap()()

	idleSessions := make([]byte, 1<<30) // address space only
	var low uint64
	waittest.Until(t, "GOGC to fall", func() bool { low = percentAfterCollection(); return low < defaultGCPercent/2 })
	runtime.KeepAlive(idleSessions)
	waittest.Until(t, "GOGC to rise", func() bool { return percentAfterCollection() > low })
}
