package actor

import (
	"errors"
	"fmt"
	"strings"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Kind is one sort of actor, such as a user.
type Kind struct {
	// Name appears in errors.
	Name string
	// Prefix begins the id of every actor of the kind. It may be empty.
	Prefix string
	// Resumes is set if an actor may have work to finish without a further input. The host
	// then stores which actors are active, and gives them a Resume if their state is lost.
	Resumes bool
	// Reprieves is set if the host must store a reprieve for a quarantined actor. See ReprieveOf.
	Reprieves bool
	// Load builds an actor from its rows, and from the attachments that it had
	// when it hibernated. It must not keep the slice or the rows. It may run off
	// the loop, so it must not change anything that actors share.
	Load func(id string, rows Rows, attachments []Attachment) (Core, error)
	// Detach is the step for a Detach while the actor is not loaded, from its attachments alone. It removes
	// the attachment of that connection, if there is one. False means that the step needs the core. Optional.
	Detach func(ctx Context, id string, attachments []Attachment, m *nodepb.Detach) (Output, bool)
	// BeginEra moves an actor that a restore has skipped into Context.Era, and must do no harm to one that is
	// there already. Like Load it may run off the loop. Optional.
	BeginEra func(ctx Context, id string) (Output, error)
	// Deletion lets the operator delete an actor that is quarantined. Optional.
	Deletion Deletion
	// Parked returns the effects of a step that the host has stored for a quarantined actor. The
	// actor will take the step before any request. Optional.
	Parked func(id string, step *storepb.Step) []Effect
	// ParkedBeforeTick is set if a parked step can postpone what a Tick would delete. The actor then takes
	// all its parked steps first.
	ParkedBeforeTick bool
}

// Kinds is the table of the kinds that a node hosts.
type Kinds []Kind

// Of returns the kind with the longest prefix of id, or nil.
func (kinds Kinds) Of(id string) *Kind {
	var best *Kind
	for i := range kinds {
		if k := &kinds[i]; strings.HasPrefix(id, k.Prefix) && (best == nil || len(k.Prefix) > len(best.Prefix)) {
			best = k
		}
	}
	return best
}

// Validate reports every fault of the table.
func (kinds Kinds) Validate() error {
	if len(kinds) == 0 {
		return errors.New("actor: no kinds")
	}
	var errs []error
	names := map[string]string{}
	for _, k := range kinds {
		if other, taken := names[k.Prefix]; taken {
			errs = append(errs, fmt.Errorf("actor: kinds %q and %q have the same prefix %q", other, k.Name, k.Prefix))
		}
		if k.Load == nil {
			errs = append(errs, fmt.Errorf("actor: kind %q has no Load", k.Name))
		}
		names[k.Prefix] = k.Name
	}
	return errors.Join(errs...)
}
