package reread

import (
	"errors"
	"sync/atomic"
	"time"
)

// longestCall ends the wait for a disk that answers looks from its cache, but no longer reads or writes.
const longestCall = time.Minute

// Mount makes calls into a file system, and gives up on them when that file system goes silent. Mount then refuses
// further calls until all abandoned calls have returned. So blocked threads do not pile up, and no call overtakes an
// abandoned one. Any goroutine may use a Mount. A nil Mount waits for every call.
type Mount struct {
	poller    *Poller
	abandoned atomic.Int64
}

// NewMount returns the Mount of the file system at which poller looks.
func NewMount(poller *Poller) *Mount { return &Mount{poller: poller} }

// Err returns ErrSilent, or the error of the last look. It never waits.
func (m *Mount) Err() error {
	if m.abandoned.Load() > 0 {
		return ErrSilent
	}
	return m.poller.Err()
}

// Do returns the error of call, or ErrSilent. After ErrSilent, call may still run, so the caller must
// leave alone what call uses.
func (m *Mount) Do(call func() error) error {
	if m == nil {
		return call()
	}
	if errors.Is(m.Err(), ErrSilent) {
		return ErrSilent
	}

	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = call()
	}()
	for began := time.Now(); time.Since(began) < longestCall && !errors.Is(m.poller.Err(), ErrSilent); {
		select {
		case <-done:
			return err
		case <-time.After(every / 4):
		}
	}

	m.abandoned.Add(1)
	go func() {
		<-done
		m.abandoned.Add(-1)
	}()
	return ErrSilent
}

// Call is Mount.Do for a call with a result.
func Call[T any](m *Mount, call func() (T, error)) (T, error) {
	var result, zero T
	err := m.Do(func() (err error) {
		result, err = call()
		return err
	})
	if errors.Is(err, ErrSilent) {
		return zero, err
	}
	return result, err
}
