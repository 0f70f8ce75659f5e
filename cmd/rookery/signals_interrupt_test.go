package main

import (
	"context"
	"testing"
	"testing/synctest"
)

// Ctrl-C ends a command that does not notice it.
func TestStuckCommandIsInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		stuck := make(chan error)
		defer close(stuck)
		interrupt()
		if interruptible(func(context.Context, []string, streams) error { return <-stuck })(ctx, nil, streams{}) == nil {
			t.Error("the command succeeded")
		}
	})
}
