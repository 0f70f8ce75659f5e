package directory

import (
	"context"

	"google.golang.org/protobuf/proto"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// EraseWaiting applies a request to a deleted group's branches in all shards. It returns the earliest
// entry that they have deleted, or nil.
func (d *Directory) EraseWaiting(ctx context.Context, m *nodepb.EraseWaiting) (first *nodepb.FoundMessage, f *nodepb.Fault) {
	if d == nil {
		return nil, nil
	}
	erase := func(shard uint32) (*nodepb.FoundMessage, *nodepb.Fault) { return d.eraseInShard(ctx, shard, m) }
	for shard, last := uint32(1), d.cfg.Shards(); shard <= last; shard += shardsAtOnce {
		for _, r := range inShards(shard, last, erase) {
			if r.fault != nil {
				return nil, r.fault
			}
			first = earlier(first, r.value)
		}
	}
	return first, nil
}

func (d *Directory) eraseInShard(ctx context.Context, shard uint32, m *nodepb.EraseWaiting) (first *nodepb.FoundMessage, f *nodepb.Fault) {
	for after, more := uint64(0), true; more; more = after != 0 {
		page := proto.CloneOf(m)
		page.After = after
		answer, f := d.ask(ctx, &nodepb.Ask{User: d.directoryOf(shard), Body: &nodepb.Ask_EraseWaiting{EraseWaiting: page}})
		if f != nil {
			return nil, f
		}
		found := answer.GetFoundMessage()
		first, after = earlier(first, found), found.GetNext()
	}
	return first, nil
}

// earlier returns found if that is an entry before first, which may be nil.
func earlier(first, found *nodepb.FoundMessage) *nodepb.FoundMessage {
	if found.GetOrder() != 0 && (first == nil || found.GetOrder() < first.GetOrder()) {
		return found
	}
	return first
}
