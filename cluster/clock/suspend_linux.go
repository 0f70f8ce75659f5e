package clock

import "golang.org/x/sys/unix"

const (
	clockSinceBoot = unix.CLOCK_BOOTTIME
	clockAwake     = unix.CLOCK_MONOTONIC
)
