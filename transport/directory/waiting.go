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
	for shard := range d.cfg.Shards() {
		for after, more := uint64(0), true; more; more = after != 0 {
			page := proto.CloneOf(m)
			page.After = after
			answer, f := d.ask(ctx, &nodepb.Ask{User: d.directoryOf(shard + 1), Body: &nodepb.Ask_EraseWaiting{EraseWaiting: page}})
			if f != nil {
				return nil, f
			}
			found := answer.GetFoundMessage()
			if after = found.GetNext(); found.GetOrder() != 0 && (first == nil || found.GetOrder() < first.GetOrder()) {
				first = found
			}
		}
	}
	return first, nil
}
