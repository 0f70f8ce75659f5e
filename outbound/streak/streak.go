// Package streak tells from the results of its calls whether an outside service is down.
package streak

import (
	"sync/atomic"
	"time"
)

const (
	// Length is how many calls must fail in a row. A single failure may be the fault of its request.
	Length = 3
	// shownFor is how long the last failure counts. Without calls, nothing shows that the service is back.
	shownFor = 3 * time.Minute
)

// Failures counts the calls that have failed since the last success. Its zero value is ready for any goroutine.
type Failures struct{ last atomic.Pointer[failure] }

type failure struct {
	err   error
	count int
	at    time.Time
}

// Note records the result of a call.
func (f *Failures) Note(err error) {
	last := f.last.Load()
	switch {
	case err != nil && last != nil:
		f.last.Store(&failure{err, last.count + 1, time.Now()}) // a lost count only delays the report
	case err != nil:
		f.last.Store(&failure{err, 1, time.Now()})
	case last != nil:
		f.last.Store(nil)
	}
}

// Err returns the last error while the service seems to be down, and otherwise nil.
func (f *Failures) Err() error {
	if last := f.last.Load(); last != nil && last.count >= Length && time.Since(last.at) < shownFor {
		return last.err
	}
	return nil
}
