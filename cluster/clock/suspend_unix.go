//go:build linux || darwin

package clock

import (
	"time"

	"golang.org/x/sys/unix"
)

// suspended returns how long the machine has been suspended since it booted, or 0 if the
// system does not say.
func suspended() time.Duration {
	var total, awake unix.Timespec
	if unix.ClockGettime(clockAwake, &awake) != nil || unix.ClockGettime(clockSinceBoot, &total) != nil {
		return 0
	}
	return time.Duration(total.Nano() - awake.Nano())
}
