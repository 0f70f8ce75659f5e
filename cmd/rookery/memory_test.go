package main

import (
	"log/slog"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/rookery-im/rookery/node/settings"
)

// The available memory is the container's limit or the machine's memory, whichever is lower. The node reduces its
// defaults to fit, but keeps any value that the operator has set.
func TestFollowMemoryLimit(t *testing.T) {
	const before = 1 << 40
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(before))
	for _, c := range []struct {
		cgroupMiB, machineMiB, collectorMiB int64
		variable, changed                   string
	}{
		{0, 500, 400, "", "unfinished-memory=15MiB unread-memory=62MiB checkpoint-memory=15MiB row-cache=300MiB"},
		{500, 8000, 400, "", "unfinished-memory=15MiB unread-memory=62MiB checkpoint-memory=15MiB row-cache=300MiB"},
		{100, 8000, before >> 20, "1TiB", "unfinished-memory=4MiB unread-memory=12MiB checkpoint-memory=4MiB row-cache=300MiB"},
		{9000, 4000, 3200, "", "row-cache=300MiB"},
	} {
		t.Setenv("GOMEMLIMIT", c.variable)
		debug.SetMemoryLimit(before)
		e, err := settings.Load([]string{"--row-cache=300MiB"}, nil)
		if err != nil {
			t.Fatal(err)
		}

		ofCgroup := memlimit.Limit(uint64(c.cgroupMiB << 20))
		if c.cgroupMiB == 0 {
			ofCgroup = func() (uint64, error) { return 0, memlimit.ErrNoLimit }
		}
		followMemoryLimit(e, ofCgroup, memlimit.Limit(uint64(c.machineMiB<<20)), slog.New(slog.DiscardHandler))
		collector, changed := debug.SetMemoryLimit(-1)>>20, strings.Join(e.Changed(), " ")
		if collector != c.collectorMiB || changed != c.changed || nodeConfig(e).Memory == 0 {
			t.Errorf("%d of %d MiB: the collector has %d MiB, with %s", c.cgroupMiB, c.machineMiB, collector, changed)
		}
	}
}
