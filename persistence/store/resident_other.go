//go:build !linux

package store

// resident cannot tell here, which leaves all reads to page faults.
func resident([]byte, int, int) bool { return true }
