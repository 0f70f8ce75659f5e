package media

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Any shard that is down may have a hold in its outbox.
func TestDiscardWaitsForEveryShard(t *testing.T) {
	shardOf := func(id string) uint32 { return uint32(id[len(id)-1])%3 + 1 }
	for down := range uint32(4) {
		discarded := false
		s := &sweeper{cfg: Config{ShardOf: shardOf}, records: records{func(_ context.Context, q *nodepb.Ask) (*nodepb.Answer, error) {
			if q.GetCheckHolds().GetBefore() == 7 && shardOf(q.GetUser()) == down {
				return nil, context.DeadlineExceeded
			}
			discarded = discarded || q.GetFile().GetDiscard().GetEnded() == 7
			return &nodepb.Answer{}, nil
		}}}
		s.discard(t.Context(), &control.View{Shards: 3}, map[string]uint64{ident.NewMediaID(nil): 7})
		if discarded != (down == 0) {
			t.Errorf("with shard %d down, discarded is %v", down, discarded)
		}
	}
}

// A quarantined file keeps no other from being removed, and the caller learns that it is left.
func TestRemovalPassesQuarantine(t *testing.T) {
	var removed atomic.Int64
	ids := append([]string{"quarantined"}, make([]string, limits.MediaDeletions)...)
	f := eachID(ids, func(id string) *nodepb.Fault {
		if id == "quarantined" {
			return fault.Quarantined("file")
		}
		removed.Add(1)
		return nil
	})
	if !fault.IsQuarantined(f) || removed.Load() != limits.MediaDeletions {
		t.Errorf("removed %d, with the fault %v", removed.Load(), f)
	}
}
