//go:build !unix

package processor

// Yield has this process run where no other wants to, as far as the system has that.
func Yield() error { return nil }
