package sim

import (
	"os"
	"testing"
	"testing/cryptotest"
)

// Mailboxes are so small that a device which is away or slow to ack keeps them at their
// quotas. It may lose only what another device has acked, and must be told.
func TestFullMailboxes(t *testing.T) {
	var all stats
	for seed := range seeds(t, seedCount(t)) {
		if all.skips > 0 && seedCount(t) < enough {
			break // a short run ends at the first drop
		}
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all")
		w.shape.mailbox, w.shape.devices, w.shape.chaos = 8, 3, 6*second
		if w.guarded(); len(w.faults) > 0 {
			w.report(t)
			return
		}
		all.add(w.stats)
	}
	if all.skips == 0 {
		t.Errorf("nothing was dropped: %+v", all)
	}
	t.Logf("%+v", all)
}
