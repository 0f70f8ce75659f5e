//go:build linux

package harness

import (
	"errors"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// PauseBeforeRetry waits before a retry.
func PauseBeforeRetry() { <-time.NewTimer(30 * time.Millisecond).C }

// EnvInt returns the integer in an environment variable, or the default.
func EnvInt(t *testing.T, name string, normal int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return normal
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// Eventually retries until try returns nil, and fails the test after the default timeout.
func Eventually(t *testing.T, what string, try func() error) {
	t.Helper()
	Within(t, WaitTimeout, what, try)
}

// Within is Eventually with a given timeout.
func Within(t *testing.T, most time.Duration, what string, try func() error) {
	t.Helper()
	waittest.Every(t, 20*time.Millisecond, most, what, try)
}

// ErrNotYet tells Eventually to try again.
var ErrNotYet = errors.New("not yet")

// WaitTimeout is the longest that any single condition may take on a busy two-core machine.
const WaitTimeout = 30 * time.Second
