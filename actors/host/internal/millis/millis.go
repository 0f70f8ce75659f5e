// Package millis computes with the host's times, which are Unix milliseconds.
package millis

import "time"

// Of returns a duration in milliseconds.
func Of(d time.Duration) uint64 { return uint64(d.Milliseconds()) }

// Elapsed reports whether wait has passed. A clock that was set back counts as
// elapsed, because waiting for it to catch up could take hours.
func Elapsed(now, since uint64, wait time.Duration) bool { return now >= since+Of(wait) || now < since }
