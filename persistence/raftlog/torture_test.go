package raftlog_test

import "os"

// scale returns long when ROOKERY_TORTURE=1 selects the long tests, and short otherwise.
func scale[T any](short, long T) T {
	if os.Getenv("ROOKERY_TORTURE") == "1" {
		return long
	}
	return short
}
