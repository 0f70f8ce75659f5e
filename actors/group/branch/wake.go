package branch

import (
	"slices"
	"strings"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Wake is the input that tells a member that it may have missed a Push.
type Wake struct{ Group string }

// Traits implements actor.Input.
func (Wake) Traits() nodepb.Traits {
	return nodepb.Traits{Essential: true, Brief: true, OvertakesAck: true, ChangesAttachments: true}
}

// Coalesced implements actor.Coalescer.
func (w Wake) Coalesced() actor.Input { return w }

// Coalesced implements actor.Coalescer: the member reads the entries from the branch.
func (p Push) Coalesced() actor.Input { return Wake{Group: p.Group} }

// audience divides a branch's current members by Watermark.wake, which those with a push
// target set unless they have muted the group. The slices are replaced, never changed.
type audience struct{ waking, others []string }

func (b *branch) divideMembers() {
	wakes := func(user string) bool { return b.members.Get(user).progress.Wake }
	if !slices.ContainsFunc(b.current, wakes) {
		b.audience = audience{others: b.current}
		return
	}
	b.audience = audience{}
	for _, user := range b.current {
		if wakes(user) {
			b.audience.waking = append(b.audience.waking, user)
		} else {
			b.audience.others = append(b.audience.others, user)
		}
	}
}

// push gives entries to the members that are connected or active, and to all that ask to be woken.
func (b *branch) push(o *core.Output, p actor.Input) {
	if len(b.audience.others) > 0 {
		o.Effect(actor.Broadcast{To: b.audience.others, Input: p})
	}
	b.wake(o, p)
}

func (b *branch) wake(o *core.Output, in actor.Input) {
	if len(b.audience.waking) > 0 {
		o.Effect(actor.Broadcast{To: b.audience.waking, Input: in, Activate: true})
	}
}

// Mentions reports whether a message names a user, in any case.
func Mentions(m *storepb.Message, user string) bool {
	return slices.ContainsFunc(m.GetMentions(), func(id string) bool { return strings.EqualFold(id, user) })
}

// noteMentions marks the members that an entry mentions and would not wake, and reports whether
// there are any. The mark is stored, so that a new leader wakes them too.
func (b *branch) noteMentions(o *core.Output, e *storepb.Entry) (found bool) {
	if len(e.GetMessage().GetMentions()) == 0 {
		return false
	}
	for _, user := range b.audience.others {
		if Mentions(e.GetMessage(), user) {
			row := b.members.Get(user).row
			row.Mentioned, found = e.GetSeq(), true
			o.Put(core.MemberRow, user, row)
		}
	}
	return found
}

// wakeMentioned wakes the members that have not received a mention after an order.
func (b *branch) wakeMentioned(o *core.Output, after uint64) {
	var users []string
	for _, user := range b.audience.others {
		if m := b.members.Get(user); m.row.GetMentioned() > max(after, m.progress.Done) {
			users = append(users, user)
		}
	}
	if len(users) > 0 {
		o.Effect(actor.Broadcast{To: users, Input: Wake{Group: b.group}, Activate: true})
	}
}

// wakeConnected wakes those of the other members that are connected, and have not acked the last entry.
func (b *branch) wakeConnected(o *core.Output) {
	hasAll := func(user string) bool { return b.members.Get(user).progress.Done >= b.log.Last }
	if users := slices.DeleteFunc(slices.Clone(b.audience.others), hasAll); len(users) > 0 {
		o.Effect(actor.Broadcast{To: users, Input: Wake{Group: b.group}})
	}
}
