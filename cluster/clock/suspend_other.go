//go:build !linux && !darwin

package clock

import "time"

// suspended is unknown on this system.
func suspended() time.Duration { return 0 }
