// Package guard runs the code of an actor, so that its faults stay its own.
//
// Every way into a core goes through [Call.Run]: loads, steps, queries, deletions and changes of era. A call has one of
// three results: success, a [Fault] of the actor, or an error of the store. The guard learns of the store's errors from
// the reads themselves, so it does not matter what a core makes of them.
//
// A call that never ends cannot be stopped. A [Watch] finds it.
package guard

import (
	"errors"
	"fmt"
	"path"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"unicode"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/invariant"
)

// Fault is a failure of one actor: its code has panicked, or its rows make no sense.
type Fault struct {
	// Cause is one line that quotes no payload.
	Cause string
	// Stack is set for a panic.
	Stack string
}

func (f *Fault) Error() string { return f.Cause }

// Panicked tells a panic from damaged rows.
func (f *Fault) Panicked() bool { return f.Stack != "" }

// AsFault returns the Fault in a call's error. It returns nil for an error of the store.
func AsFault(err error) *Fault {
	f, _ := errors.AsType[*Fault](err)
	return f
}

// Damage returns the Fault for an error that a core has found in rows.
func Damage(err error) *Fault { return &Fault{Cause: oneLine(err.Error())} }

// Panic returns the Fault for a recovered panic. Call it before the deferred function returns.
func Panic(reason any) *Fault {
	return &Fault{Cause: oneLine(fmt.Sprintf("panic at %s: %s", panicSite(), loggable(reason))), Stack: string(debug.Stack())}
}

// loggable is the part of a panic value that cannot quote a payload.
func loggable(reason any) string {
	if err, ok := reason.(runtime.Error); ok {
		return err.Error()
	}
	if text, ok := reason.(string); ok && strings.HasPrefix(text, invariant.Prefix) {
		return text
	}
	return fmt.Sprintf("a value of type %T", reason)
}

// panicSite returns the file and line of the panic that is being recovered.
func panicSite() string {
	callers := make([]uintptr, 32)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for belowPanic := false; ; {
		frame, more := frames.Next()
		raisesForOthers := strings.HasPrefix(frame.Function, "runtime.") || strings.HasSuffix(frame.Function, "invariant.Check")
		if belowPanic && !raisesForOthers || !more {
			return fmt.Sprintf("%s/%s:%d", path.Base(path.Dir(frame.File)), path.Base(frame.File), frame.Line)
		}
		belowPanic = belowPanic || frame.Function == "runtime.gopanic"
	}
}

func oneLine(text string) string {
	line := []rune(strings.Join(strings.FieldsFunc(text, unicode.IsControl), " "))
	return string(line[:min(len(line), limits.FaultCause)])
}

// Call runs one call into an actor's code at a time. The zero value is ready, and no Watch sees it.
type Call struct {
	// Blamed is another actor in whose rows the last call has found damage.
	Blamed   Blame
	storeErr error

	// Shared with the Watch.
	crossings atomic.Uint64 // between the actor's code and the store; odd while in the store
	mu        sync.Mutex
	actor     string // empty between calls
	number    uint64 // of the call

	last sample // owned by the Watch
}

// Blame names a damaged actor, or none if Fault is nil.
type Blame struct {
	Actor string
	Fault *Fault
}

// Run runs an actor's code. It returns the store's error if a read has failed. Otherwise it returns a
// *Fault if the code has panicked or returned an error.
func (c *Call) Run(actor string, code func() error) (err error) {
	c.Blamed, c.storeErr = Blame{}, nil
	c.setActor(actor)
	defer func() {
		switch reason := recover(); {
		case reason != nil && c.crossings.Load()%2 == 1:
			c.LeaveStore(nil)
			err = errors.New("the store has failed: " + Panic(reason).Cause)
		case c.storeErr != nil:
			c.Blamed, err = Blame{}, c.storeErr
		case reason != nil:
			err = Panic(reason)
		case err != nil:
			err = Damage(err)
		}
		c.setActor("")
	}()
	return code()
}

func (c *Call) setActor(id string) {
	c.mu.Lock()
	c.actor = id
	c.number++
	c.mu.Unlock()
}

// EnterStore notes that the call waits for the store. c may be nil.
func (c *Call) EnterStore() {
	if c != nil {
		c.crossings.Add(1)
	}
}

// LeaveStore notes that the actor's code runs again, and the store's error if there is one. c may be nil.
func (c *Call) LeaveStore(err error) {
	if c == nil {
		return
	}
	c.crossings.Add(1)
	if c.storeErr == nil {
		c.storeErr = err
	}
}
