//go:build !unix

package processor

import "time"

// Time is 0 where the system does not say what this process has taken.
func Time() time.Duration { return 0 }
