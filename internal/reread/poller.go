// Package reread reads files again in the background, so that nothing else waits for a mount that hangs.
// Nothing can interrupt a call into such a mount. So nobody waits for this package's goroutines, and
// each lasts until its file system answers.
package reread

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

const (
	// every is the pause between two looks of a Poller.
	every = time.Second
	// Patience is how long a file system may take to answer.
	Patience = 3 * time.Second
)

// ErrSilent means that a look has lasted for longer than Patience.
var ErrSilent = errors.New("the file system is not responding; its mount may be hung")

// Poller has the result of a repeated look at a file system. Any goroutine may use it.
type Poller struct {
	began atomic.Pointer[time.Time] // nil between two looks
	last  atomic.Pointer[error]
}

// Poll calls look at once, and then every second until ctx ends.
func Poll(ctx context.Context, look func() error) *Poller {
	p := &Poller{}
	p.last.Store(new(error))
	go func() {
		for ctx.Err() == nil {
			now := time.Now()
			p.began.Store(&now)
			err := look()
			p.last.Store(&err)
			p.began.Store(nil)

			select {
			case <-ctx.Done():
			case <-time.After(every):
			}
		}
	}()
	return p
}

// Err returns ErrSilent, or the error of the last look. It never waits.
func (p *Poller) Err() error {
	if began := p.began.Load(); began != nil && time.Since(*began) > Patience {
		return ErrSilent
	}
	return *p.last.Load()
}

// Await returns the result of read, unless ctx ends first.
func Await[T any](ctx context.Context, read func() (T, error)) (T, error) {
	var result, zero T
	if ctx.Err() != nil {
		return zero, context.Cause(ctx)
	}
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return zero, context.Cause(ctx)
	}
}
