package node

import (
	"runtime"
	"testing"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/node/settings"
)

// A node with many cores but little memory must use as few event loops, and as small buffers, as its memory requires.
func TestSizesFollowTheMemory(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(16))
	type sizes struct {
		loops            int
		scarceForEight   bool
		actorsOfOneShard int
	}
	for bytes, want := range map[int64]sizes{
		0:           {8, false, host.MaxLive},
		128 << 20:   {1, true, 64},
		512_000_000: {1, true, 244},
		1 << 30:     {4, true, 512},
		4 << 30:     {8, false, 2048},
		1 << 40:     {8, false, host.MaxLive},
	} {
		c := settings.DefaultConfig()
		c.Memory = bytes
		m := memoryOf(&c)
		if got := (sizes{loopCount(&c), m.isScarceFor(8), m.activeActors(64)}); got != want {
			t.Errorf("%d bytes: got %+v, want %+v", bytes, got, want)
		}
	}
}
