package observe

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// ErrBusy means that a node has reached limits.Observers.
var ErrBusy = fmt.Errorf("%d such requests are already running; try again when one has finished", limits.Observers)

// askers is a short list that is read without a lock.
type askers[T comparable] struct {
	changing sync.Mutex
	list     atomic.Pointer[[]T]
}

// all returns a slice that never changes.
func (a *askers[T]) all() []T {
	if list := a.list.Load(); list != nil {
		return *list
	}
	return nil
}

func (a *askers[T]) add(asker T) error {
	a.changing.Lock()
	defer a.changing.Unlock()
	if len(a.all()) >= limits.Observers {
		return ErrBusy
	}
	a.list.Store(new(append(slices.Clone(a.all()), asker)))
	return nil
}

func (a *askers[T]) remove(asker T) {
	a.changing.Lock()
	defer a.changing.Unlock()
	a.list.Store(new(slices.DeleteFunc(slices.Clone(a.all()), func(other T) bool { return other == asker })))
}
