//go:build !linux && !darwin && !freebsd

package store

import "math"

// freeBytes is unknown here: a full disk is found by Badger only.
func freeBytes(string) (int64, error) { return math.MaxInt64, nil }
