//go:build !unix

package processor

// Yield does nothing on this system.
func Yield() error { return nil }
