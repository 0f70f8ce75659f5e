package observer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/actors/group/branch"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// Show describes an actor. A branch has the same id in every shard, so that id stands for its group.
func (o *Observer) Show(ctx context.Context, id string) (observe.Details, error) {
	if group, ok := branch.GroupOf(id); ok && ident.CheckGroup(group) == nil {
		id = group
	}
	answers, failures, err := askAll(ctx, o, 0, func(ctx context.Context, s source) ([]observe.Actor, error) {
		return s.Inspect(ctx, id)
	})
	if err != nil {
		return observe.Details{}, err
	}

	details := observe.Details{Unanswered: failures}
	for _, a := range ofNewestLeaders(answers) {
		if a.Actor == id {
			details.Actor = a
		} else if exists(a) {
			details.Branches = append(details.Branches, a)
		}
	}

	switch {
	case details.Shard == 0:
		shard := placement.ShardOf(id, o.cfg.View().Shards)
		return details, withFailures(fmt.Sprintf("%q belongs to shard %d, for which no leader has answered", id, shard), failures)
	case !exists(details.Actor) && len(details.Branches) == 0:
		return details, fmt.Errorf("%q: %w", id, observe.ErrNoActor)
	}
	return details, nil
}

// ofNewestLeaders sorts the answers by shard. A leader that was replaced may not know it yet.
func ofNewestLeaders(answers []answer[[]observe.Actor]) (all []observe.Actor) {
	for _, a := range answers {
		for _, actor := range a.value {
			actor.Node = a.node
			all = append(all, actor)
		}
	}
	slices.SortFunc(all, func(a, b observe.Actor) int {
		return cmp.Or(cmp.Compare(a.Shard, b.Shard), cmp.Compare(a.Actor, b.Actor), cmp.Compare(b.Term, a.Term))
	})
	return slices.CompactFunc(all, func(a, b observe.Actor) bool { return a.Shard == b.Shard && a.Actor == b.Actor })
}

// exists ignores whether the actor is active, because a send to a mistyped name activates one.
func exists(a observe.Actor) bool {
	journals := []string{ident.ReportJournal, ident.OperatorJournal, ident.APIKeyJournal, ident.TakedownJournal}
	needsNoRows := strings.HasPrefix(a.Actor, ident.DirectoryPrefix) || slices.Contains(journals, a.Actor)
	return a.Size.Rows > 0 || a.LastFault != nil || a.ReadError != "" || needsNoRows
}
