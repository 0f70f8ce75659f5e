// Package plug is the contract between the user's actor and its features.
//
// A feature is one type F, which holds its tables and what it needs of the user, and a [Spec]. The
// actor makes an F whenever it calls the feature, so the feature's state is all in rows. The actor
// checks callers and feature levels, and deletes the rows with their account or device.
package plug

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Spec is what a feature adds to the user's actor. All fields are optional.
type Spec[F any] struct {
	Tables   []table.Spec
	Handlers []Handler[F]

	// Ignores reports whether the user ignores a peer. An ignored peer's messages are accepted and
	// discarded, except for group keys. It gets no receipts, its typing and signals are dropped,
	// and it is not a contact. This also runs outside a step, so it may only read rows.
	Ignores func(f F, peer string) bool
	// NewOwner deletes what is kept about a name's owners before this generation.
	NewOwner func(f F, peer string, generation uint32)
	// Deadline is when Expire has work, in Unix milliseconds, or 0. It also runs at activation.
	// A step that changes it calls User.Schedule or User.ScheduleBy.
	Deadline func(f F) uint64
	Expire   func(f F, now uint64)
	// AccountDeleted runs before the account and its rows are deleted.
	AccountDeleted func(f F)
}

// Handler answers one type of REST request.
type Handler[F any] struct {
	// Body is a nil pointer of the request's type in nodepb.Ask.Body.
	Body any
	// From is OwnDevice by default.
	From Caller
	// Level is the cluster feature level below which the request is refused. Only a new feature needs one.
	Level feature.Level
	Run   func(f F, ask *nodepb.Ask)
}

// Caller says who may send a request.
type Caller uint8

// The callers.
const (
	OwnDevice         Caller = iota // a linked device of this user
	OwnDeviceOrServer               // or the server API
	AnyUser                         // unchecked; the answer depends on who asks, so a new owner of that name is noted first
	Anyone                          // unchecked; for the requests that a node makes itself
)

// User is what every feature may use of its user. A feature that needs more declares an interface
// that embeds this one. Only ID, Exists and Account may be called outside a step.
type User interface {
	ID() string
	// Exists reports whether the user is registered and not deleted.
	Exists() bool
	// Account is nil if the name was never registered. Whoever changes it calls SaveAccount.
	Account() *storepb.AccountRow
	SaveAccount()

	// Context has the step's time, feature level and era. It must not be changed.
	Context() *actor.Context
	// Effect adds an effect to the step. Answer, Done and Fail add the one that ends a request.
	Effect(e actor.Effect)
	Answer(ask *nodepb.Ask, a *nodepb.Answer)
	Done(ask *nodepb.Ask)
	Fail(ask *nodepb.Ask, f *nodepb.Fault)

	// Schedule asks every Spec.Deadline again. ScheduleBy is cheaper, for a deadline that was added.
	Schedule()
	ScheduleBy(deadline uint64)
}
