package host

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// refusals records the reason of each refused send.
type refusals struct {
	Gateway
	reasons []string
}

func (r *refusals) Deliver(_ uint64, msg proto.Message) {
	if m, ok := msg.(*nodepb.Refused); ok {
		r.reasons = append(r.reasons, m.GetFault().GetReason())
	}
}

// At the end of a handover, Raft can step down between a proposal and its append. Gateways repeat
// only what is refused as shard_moved, so any other reason would reach the client.
func TestDroppedSendsAreRefusedAsMoved(t *testing.T) {
	w := parkingWorld(t)
	s, got := w.shards[2], &refusals{Gateway: w}
	s.cfg.Gateway = got
	w.write(1)
	s.Flush()
	w.write(2)
	s.drop()
	if want := []string{fault.ReasonShardMoved, fault.ReasonShardMoved}; !slices.Equal(got.reasons, want) {
		t.Errorf("the sends in the dropped and the open batch are refused as %q", got.reasons)
	}
}
