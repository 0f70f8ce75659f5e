package target

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
)

const (
	callsAtOnce = 32
	callRetries = 5
)

// isRefusal reports whether a call would be refused again.
func isRefusal(err error) bool {
	status := statusOf(err)
	return status != 0 && status < http.StatusInternalServerError && status != http.StatusTooManyRequests
}

// Concurrently makes n calls, and returns one of their errors. It repeats a call that a busy node may have made fail.
func Concurrently(ctx context.Context, n int, call func(i int) error) error {
	var running sync.WaitGroup
	errs := make([]error, callsAtOnce)
	for k := range errs {
		running.Go(func() {
			for i := k; i < n && errs[k] == nil; i += callsAtOnce {
				errs[k] = retry(ctx, func() error { return call(i) })
			}
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}

// retry does not repeat a call that has timed out, because its node hangs.
func retry(ctx context.Context, call func() error) error {
	for try := 0; ; try++ {
		err := call()
		if err == nil || isRefusal(err) || errors.Is(err, context.DeadlineExceeded) || try == callRetries {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(time.Second):
		}
	}
}
