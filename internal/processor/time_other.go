//go:build !unix

package processor

import "time"

// Time returns 0 on systems without getrusage.
func Time() time.Duration { return 0 }
