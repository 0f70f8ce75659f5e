package rules

import (
	"context"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The SDK of release 0.2 takes a user whose keys it cannot get for one without keys, and sends plaintext.
// So a device that encrypts with it may send no message, signal or status post. The user's actor knows
// such an outdated device by its keys.

// RefuseOutdated returns the refusal of what an outdated device sends. Under Encrypt it returns nil:
// everything is plaintext then, and an updated app could not replace its keys.
func (k *Checker) RefuseOutdated() *nodepb.Fault {
	if k.Has(Encrypt) {
		return nil
	}
	return fault.New(fault.FailedPrecondition, fault.ReasonAppOutdated, "this app's encryption is too old to send safely: update the app")
}

// CheckPlainPost refuses a plaintext status post of an outdated device. An encrypted post needs no
// check, because its keys are messages.
func (k *Checker) CheckPlainPost(ctx context.Context, user string, device uint32) *nodepb.Fault {
	if k == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, limits.RuleTimeout)
	defer cancel()

	get := &nodepb.Ask_GetRelation{GetRelation: &nodepb.GetRelation{Keys: true}}
	answer, f := k.policy.ask(ctx, &nodepb.Ask{User: user, Asker: user, Body: get})
	if slices.Contains(answer.GetRelation().GetOlderDevices(), device) {
		return k.RefuseOutdated()
	}
	return f
}
