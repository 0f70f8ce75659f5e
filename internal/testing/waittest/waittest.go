// Package waittest is how tests poll for a condition. The condition runs in the caller's goroutine,
// so it may end the test itself.
package waittest

import (
	"errors"
	"testing"
	"time"
)

// Timeout is how long a test waits for something that must happen. It only ends a test that has failed,
// so it is long enough for a busy machine.
const Timeout = time.Minute

// For calls try until it returns nil. After Timeout it fails the test with the last error.
func For(t testing.TB, what string, try func() error) {
	t.Helper()
	poll(t, backOff, Timeout, what, try)
}

// Until is For with a condition that gives no reason.
func Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	For(t, what, func() error {
		if !holds() {
			return errors.New("the condition is false")
		}
		return nil
	})
}

// Every is For with a fixed pause and another timeout, for a state that passes or a promise that names a time.
func Every(t testing.TB, pause, timeout time.Duration, what string, try func() error) {
	t.Helper()
	poll(t, func(time.Duration) time.Duration { return pause }, timeout, what, try)
}

// backOff slows down to 8 calls a second. A request may count as 8 of a device's 64 a second, so faster
// polling would use up its rate limit.
func backOff(last time.Duration) time.Duration {
	return min(last+last/4+time.Millisecond, time.Second/8)
}

func poll(t testing.TB, nextPause func(last time.Duration) time.Duration, timeout time.Duration, what string, try func() error) {
	t.Helper()
	deadline := time.Now().Add(timeout)
	for pause := nextPause(0); ; pause = nextPause(pause) {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("timed out after %v waiting for: %s: %v", timeout, what, err)
		}
		<-time.After(pause)
	}
}
