package job

import (
	"net/http"
	"strconv"
	"time"
)

// RetryAfter reads a Retry-After header, in seconds or as a date (RFC 9110, section 10.2.3).
// It returns 0 if the value is absent, malformed or in the past.
func RetryAfter(value string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(value); err == nil {
		return max(0, at.Sub(now))
	}
	return 0
}
