package rules

import (
	"context"
	"slices"
	"sync"

	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/frames"
)

// hidesKeys reports whether strangers' keys are hidden. A released SDK takes such a user for one without
// keys, and remembers that for up to a minute after it is allowed to write.
func (k *Checker) hidesKeys() bool { return k.Has(LookUp) && k.Has(StartChats) }

// CheckPlainPost refuses a plaintext status post of a released SDK that has keys, while its audience's may be hidden.
func (k *Checker) CheckPlainPost(ctx context.Context, user string, device, generation uint32) *nodepb.Fault {
	if !k.hidesKeys() || k.level() < feature.Recovery {
		return nil
	}
	r := &relation{k: k, Pair: Pair{User: user, Generation: generation, Peer: user}}
	own, f := r.askPeer(ctx, &nodepb.GetRelation{Keys: true})
	if !slices.Contains(own.GetOlderDevices(), device) {
		return f
	}
	f = k.refusal(LookUp)
	f.Message += ", so this older SDK cannot tell whether to encrypt the post; update it"
	return f
}

// isPlainInGroup reports whether a group's message may be plaintext only because a member's keys were hidden.
func (k *Checker) isPlainInGroup(m *nodepb.Send) bool {
	return k.hidesKeys() && frames.IsGroup(m.GetTo()) && !isEncrypted(m) && k.level() >= feature.Recovery
}

// checkPlainInGroup makes the user's older devices encrypt if every member has keys.
func (k *Checker) checkPlainInGroup(ctx context.Context, p Pair) Result {
	ctx, cancel := context.WithTimeout(ctx, limits.RuleTimeout)
	defer cancel()
	r := &relation{k: k, Pair: Pair{User: p.User, Generation: p.Generation, Peer: p.User}}
	own, f := r.askPeer(ctx, &nodepb.GetRelation{Keys: true})
	if len(own.GetOlderDevices()) == 0 {
		return Result{Refusal: f}
	}
	askGroup := func(q *nodepb.GroupRequest) (*nodepb.Answer, *nodepb.Fault) {
		q.Account = own.GetAccount()
		return r.ask(ctx, &nodepb.Ask{User: p.Peer, Asker: p.User, Body: &nodepb.Ask_Group{Group: q}})
	}
	answer, f := askGroup(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_Get{Get: &nodepb.GetGroup{}}})
	if f == nil && !answer.GetGroup().GetChannel() {
		answer, f = askGroup(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_ListMembers{ListMembers: &nodepb.ListMembers{Limit: limits.GroupMembersMax}}})
	}
	all := false
	if members := answer.GetGroupMembers(); members != nil {
		all, f = r.allHaveKeys(ctx, members)
	}
	switch {
	case f.GetRetryable():
		return Result{Refusal: f}
	case all:
		return Result{mustEncrypt: own.GetOlderDevices()}
	}
	return Result{} // the group itself refuses a user who is no member
}

// membersAtOnce is how many members allHaveKeys asks at a time.
const membersAtOnce = 64

func (r *relation) allHaveKeys(ctx context.Context, list *nodepb.GroupMembers) (all bool, unknown *nodepb.Fault) {
	for members := range slices.Chunk(list.GetMembers(), membersAtOnce) {
		answers, faults := make([]*nodepb.Relation, len(members)), make([]*nodepb.Fault, len(members))
		var asking sync.WaitGroup
		for i, m := range members {
			with := &relation{k: r.k, Pair: Pair{User: r.User, Generation: r.Generation, Peer: m.GetUser()}}
			asking.Go(func() { answers[i], faults[i] = with.askPeer(ctx, &nodepb.GetRelation{Keys: true}) })
		}
		asking.Wait()
		for i, f := range faults {
			if f.GetRetryable() {
				unknown = f
			} else if !answers[i].GetEncrypts() {
				return false, nil
			}
		}
	}
	return unknown == nil, unknown
}
