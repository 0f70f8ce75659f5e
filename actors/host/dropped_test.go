package host

import (
	"bytes"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/host/internal/buffers"
	"github.com/rookery-im/rookery/internal/domain/fault"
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
func TestDroppedSendsAreRefusedAsLeaderChanged(t *testing.T) {
	w := parkingWorld(t)
	s, got := w.shards[2], &refusals{Gateway: w}
	s.cfg.Gateway = got
	w.write(1)
	s.Flush()
	w.write(2)
	s.drop()
	if want := []string{fault.ReasonLeaderChanged, fault.ReasonLeaderChanged}; !slices.Equal(got.reasons, want) {
		t.Errorf("the sends in the dropped and the open batch are refused as %q", got.reasons)
	}
}

// The buffer of a batch that is in flight or was dropped is never reused, because Raft may still
// refer to it.
func TestLostBatchKeepsItsMemory(t *testing.T) {
	for _, end := range []func(*rig){(*rig).drop, (*rig).lose} {
		w := newWorld(t)
		w.lead(1)
		s := w.shards[1]
		tell := func(text string) {
			for n := range uint32(100) {
				_ = s.Tell("bob", sendTo(7, n, text))
			}
			s.Flush()
		}
		long := string(bytes.Repeat([]byte("y"), 1000))
		tell(long)
		proposed := s.data
		was := bytes.Clone(proposed)
		tell(long)
		end(s)
		s.term++
		s.Lead(s.term)
		tell(long)
		if len(proposed) <= buffers.Small || !bytes.Equal(proposed, was) {
			t.Errorf("a proposal of %d bytes was written to", len(proposed))
		}
	}
}
