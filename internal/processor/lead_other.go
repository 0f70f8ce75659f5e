//go:build !linux

package processor

// Lead has the calling goroutine go before the others of this process, as far as the system has that.
func Lead() error { return nil }

// Second has the calling goroutine keep up with the one who is to Lead, as far as the system has that.
func Second() error { return nil }
