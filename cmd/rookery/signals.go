package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"golang.org/x/term"
)

// cleanUpWithin is how long an interrupted command may take to remove what it has begun.
const cleanUpWithin = 15 * time.Second

// stopStartWithin is how long a signal waits for a start, so that a quick one ends in order.
const stopStartWithin = 2 * time.Second

var errInterrupted = errors.New("interrupted while waiting for a file")

// unlessInterrupted lets a signal end a call that is stuck in the kernel, as on a pipe or a hung
// mount. The call's goroutine then ends with the process.
func unlessInterrupted[T any](ctx context.Context, grace time.Duration, call func() (T, error)) (T, error) {
	var result, zero T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = call()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return result, err
	case <-time.After(grace):
		return zero, errInterrupted
	}
}

// interruptible is unlessInterrupted for a command that writes files.
func interruptible(run runFunc) runFunc {
	return func(ctx context.Context, args []string, std streams) error {
		_, err := unlessInterrupted(ctx, cleanUpWithin, func() (any, error) { return nil, run(ctx, args, std) })
		if errors.Is(err, errInterrupted) {
			return fmt.Errorf("%w; delete any files that the command has left behind", err)
		}
		return err
	}
}

// exitRestart is the exit code with which a node asks systemd for a restart. See deploy/rookery.service.
const exitRestart = 75

// errRestart ends a node with exitRestart.
var errRestart = errors.New("stopped by SIGHUP, so that systemd restarts the node")

// underSystemd reports whether the process is a service. A desktop's terminals inherit the variables of one.
func underSystemd() bool {
	return os.Getenv("INVOCATION_ID")+os.Getenv("JOURNAL_STREAM") != "" && !inTerminal()
}

func inTerminal() bool { return term.IsTerminal(int(os.Stdout.Fd())) }

// nodeSignals handles the signals that would end a node without draining it. The channel gets
// SIGHUP, unless that is ignored, as under nohup. A closed standard output or error
// fails the write instead of ending the process, even after stop.
func nodeSignals() (_ <-chan os.Signal, stop func()) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // child processes would inherit Ignore
	hangups := make(chan os.Signal, 1)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(hangups, syscall.SIGHUP)
	}
	return hangups, func() { signal.Stop(hangups) }
}

// untilHangup is nodeSignals for a command that every SIGHUP ends.
func untilHangup(ctx context.Context) (_ context.Context, stop func()) {
	hangups, release := nodeSignals()
	ctx, cancel := untilReload(ctx, hangups, func() error { return nil }, nil)
	return ctx, func() {
		cancel()
		release()
	}
}

// untilReload returns a context that also ends at the first SIGHUP whose check passes. A check
// that hangs on a file delays no other signal, and ends with the process.
func untilReload(ctx context.Context, hangups <-chan os.Signal, check func() error, log *slog.Logger) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-hangups:
			}
			if err := check(); err != nil {
				log.Error("ignoring SIGHUP, because the node could not start again; it keeps serving with its old settings", "err", err)
			} else {
				cancel()
			}
		}
	}()
	return ctx, cancel
}

// explainFurtherSignals tells an impatient operator how to end a drain, until stop is called. A second signal
// does not end it, because some supervisors and shells send two.
func explainFurtherSignals(log *slog.Logger) (stop func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	var explaining sync.WaitGroup
	explaining.Go(func() {
		for range signals {
			log.Warn(fmt.Sprintf("the node is still shutting down; to stop it immediately, send SIGKILL with `kill -9 %d`, which loses nothing that was acknowledged; "+
				"the setting drain-timeout limits this wait", os.Getpid()))
		}
	})
	return func() {
		signal.Stop(signals)
		close(signals)
		explaining.Wait()
	}
}
