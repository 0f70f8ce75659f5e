package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// nodeSignals handles the signals that would end a node without draining it. The context also
// ends at SIGHUP, unless that is ignored, as under nohup. A closed standard output or error
// fails the write instead of ending the process, even after stop.
func nodeSignals(ctx context.Context) (_ context.Context, stop func()) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // child processes would inherit Ignore
	if signal.Ignored(syscall.SIGHUP) {
		return ctx, func() {}
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}
