package group

import (
	"github.com/rookery-im/rookery/actors/actor"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Wake is the input that tells a member with a push target that it may have missed a Push.
type Wake struct{ Group string }

// Traits implements actor.Input.
func (Wake) Traits() nodepb.Traits {
	return nodepb.Traits{Essential: true, Brief: true, OvertakesAck: true, ChangesAttachments: true}
}

// audience divides a branch's current members by Watermark.wake, which those with a push
// target set unless they have muted the group. The slices are replaced, never changed.
type audience struct{ waking, others []string }

func (b *branch) divideMembers() {
	b.audience = audience{}
	for _, user := range b.current {
		if b.members[user].progress.GetWake() {
			b.audience.waking = append(b.audience.waking, user)
		} else {
			b.audience.others = append(b.audience.others, user)
		}
	}
}

// push gives entries to the members that are connected or active, and to all that ask to be woken.
func (b *branch) push(o *output, p actor.Input) {
	o.effect(actor.Broadcast{To: b.audience.others, Input: p})
	b.wake(o, p)
}

func (b *branch) wake(o *output, in actor.Input) {
	if len(b.audience.waking) > 0 {
		o.effect(actor.Broadcast{To: b.audience.waking, Input: in, Activate: true})
	}
}
