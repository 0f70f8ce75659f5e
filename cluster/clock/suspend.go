package clock

import (
	"sync/atomic"
	"time"
)

// suspendCheck is how far the wall clock must move against Go's monotonic clock before the
// system is asked whether it was suspended. Asking takes a system call.
const suspendCheck = time.Second

// countingSuspends returns readings whose monotonic time goes on while the machine is
// suspended. Go's stands still, so that waking up would look like a jump of the wall clock.
// Suspended returns the total time asleep, from any origin.
func countingSuspends(read func() reading, suspended func() time.Duration) func() reading {
	type sample struct {
		reading
		asleep time.Duration
	}
	origin := suspended()
	var last atomic.Pointer[sample]
	last.Store(&sample{reading: read()})
	return func() reading {
		r, s := read(), last.Load()
		if drift := r.wall.Sub(s.wall) - (r.monotonic - s.monotonic); drift.Abs() > suspendCheck {
			s = &sample{r, suspended() - origin}
			last.Store(s)
		}
		r.monotonic += s.asleep
		return r
	}
}
