package host

import (
	"fmt"

	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/actors/internal/guard"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// outcome is the result of a call into an actor's code.
type outcome struct {
	err    error // the store's error, or a *guard.Fault
	blamed guard.Blame
}

// storeErr returns the error unless it is the actor's own fault.
func (o outcome) storeErr() error {
	if guard.AsFault(o.err) != nil {
		return nil
	}
	return o.err
}

// call runs an actor's code outside its steps, on any goroutine. rows, if not nil, are what the code reads.
func (s *Shard) call(id string, rows *actorrows.Rows, code func() error) outcome {
	watch := &s.cfg.System.watch
	c := watch.Take()
	defer watch.Put(c)
	if rows != nil {
		rows.Call = c
	}
	err := c.Run(id, code)
	return outcome{err, c.Blamed}
}

// succeeded reports whether a call has succeeded. Otherwise it supervises the actor, or stops the shard if the store has failed.
func (s *Shard) succeeded(id string, o outcome) bool {
	if err := o.storeErr(); err != nil {
		s.fail(fmt.Errorf("read the rows of %q: %w", id, err))
		return false
	}
	s.reportFault(o.blamed.Actor, o.blamed.Fault)
	s.reportFault(id, guard.AsFault(o.err))
	return o.err == nil
}

// reportFault has an actor supervised for a fault outside its steps, unless f is nil.
func (s *Shard) reportFault(id string, f *guard.Fault) {
	if f != nil && s.Leading() {
		s.broadcasts.add(broadcast{to: []string{id}, input: reportedFault{f}, wake: true})
	}
}

// reportedFault is an input that fails with the given fault.
type reportedFault struct{ fault *guard.Fault }

func (reportedFault) Traits() nodepb.Traits { return nodepb.Traits{Essential: true, Brief: true} }

// Stuck returns the actors whose code does not end. Call it once a second, from one goroutine that is not the loop.
func (y *System) Stuck() []string { return y.watch.Sample() }

// Stacks returns the stacks of all goroutines that run an actor's code.
func Stacks() string { return guard.Stacks() }
