package actor

import nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"

// BeginRedirect adds a device to Context.Redirected at once. Unless EndRedirect has removed all of the actor's devices
// limits.RedirectWait after the last BeginRedirect, the host removes them and gives the actor NotReturned.
// Redirects are lost if the term ends.
type BeginRedirect struct{ Device uint32 }

// EndRedirect removes a device from Context.Redirected at once.
type EndRedirect struct{ Device uint32 }

func (BeginRedirect) effect() {}
func (EndRedirect) effect()   {}

// NotReturned tells an actor that its redirected devices have not connected again in time.
type NotReturned struct {
	Left uint64 // when the last of them left, in Unix milliseconds
}

// Traits implements Input.
func (NotReturned) Traits() nodepb.Traits { return nodepb.Traits{Essential: true, Brief: true} }
