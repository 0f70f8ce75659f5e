package media

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// discard removes ids, given with the times at which they ended, unless the hold of an earlier
// message may still arrive. After a fault, the next sweep begins again.
func (s *sweeper) discard(ctx context.Context, v *control.View, ended map[string]uint64) {
	if len(ended) == 0 {
		return
	}
	check := &nodepb.Ask_CheckHolds{CheckHolds: &nodepb.CheckHolds{Before: slices.Max(slices.Collect(maps.Values(ended)))}}
	for range 2 { // during the first pass, a sender's copy can become a hold in a shard that has answered
		for shard := range v.Shards {
			if _, f := s.records.ask(ctx, &nodepb.Ask{User: ident.DirectoryOf(shard+1, s.cfg.ShardOf), Body: check}); f != nil {
				return
			}
		}
	}
	_ = eachID(slices.Collect(maps.Keys(ended)), func(id string) *nodepb.Fault {
		_, f := s.records.file(ctx, &nodepb.FileRequest{Id: id, Body: &nodepb.FileRequest_Discard_{Discard: &nodepb.FileRequest_Discard{Ended: ended[id]}}})
		return f
	})
}

// eachID removes several ids at a time. It stops at a fault, unless the id is gone already.
// It goes on after a quarantined file, and returns that fault at the end.
func eachID(ids []string, remove func(id string) *nodepb.Fault) *nodepb.Fault {
	var quarantined *nodepb.Fault
	for some := range slices.Chunk(ids, limits.MediaDeletions) {
		var running sync.WaitGroup
		faults := make([]*nodepb.Fault, len(some))
		for i, id := range some {
			running.Go(func() { faults[i] = unlessGone(remove(id)) })
		}
		running.Wait()

		for _, f := range faults {
			if fault.UnlessQuarantined(f) != nil {
				return f
			}
			quarantined = cmp.Or(quarantined, f)
		}
	}
	return quarantined
}

func unlessGone(f *nodepb.Fault) *nodepb.Fault {
	if f.GetCode() == string(fault.NotFound) {
		return nil
	}
	return f
}
