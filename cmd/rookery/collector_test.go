package main

import (
	"runtime"
	"runtime/metrics"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// The garbage allowed between collections is proportional to the scanned heap. It has a fixed minimum, and a ceiling
// that depends on the number of cores.
func TestGarbageAllowance(t *testing.T) {
	for _, c := range []struct {
		name                string
		liveMiB, scannedMiB uint64
		cores, percent      int
	}{
		{"an empty heap", 0, 0, 2, 100},
		{"a small heap", 50, 5, 2, 100},
		{"idle sessions", 640, 5, 2, 11},
		{"a huge heap without pointers", 1 << 20, 1, 2, 1},
		{"idle sessions with traffic", 1000, 50, 16, 21},
		{"a burst on many cores", 1000, 900, 16, 100},
		{"a burst on two cores", 500, 200, 2, 26},
		{"a large scanned heap on two cores", 4000, 3600, 2, 46},
	} {
		if got := gcPercent(c.liveMiB<<20, c.scannedMiB<<20, c.cores); got != c.percent {
			t.Errorf("%s: GOGC is %d, want %d", c.name, got, c.percent)
		}
	}
}

// GOGC must be adjusted after every collection, because a percentage that suited a large heap is too low for a small
// one.
func TestCollectorIsAdjustedAfterEachCollection(t *testing.T) {
	percentAfterCollection := func() uint64 {
		runtime.GC()
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	t.Setenv("GOGC", "")
	defer fitGarbageToScannedHeap()()

	idleSessions := make([]byte, 1<<30) // never written, so it uses address space but no physical memory
	var low uint64
	waittest.Until(t, "GOGC to fall", func() bool { low = percentAfterCollection(); return low < defaultGCPercent/2 })
	runtime.KeepAlive(idleSessions)
	waittest.Until(t, "GOGC to rise", func() bool { return percentAfterCollection() > low })
}
