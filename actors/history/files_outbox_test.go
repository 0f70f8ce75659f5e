package history

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

type outboxOf struct {
	actor.Rows
	step *storepb.Step
}

func (o outboxOf) Local(string) actor.Rows { return o }

func (o outboxOf) Scan(_ byte, _, _ []byte, fn func(suffix, value []byte) error) error {
	value, err := proto.Marshal(o.step)
	_ = fn(nil, value)
	return err
}

// Only the steps that could bring an ended id back keep it waiting.
func TestOutboxQuery(t *testing.T) {
	hold := func(sent uint64) *storepb.Step {
		return &storepb.Step{Body: &storepb.Step_Media{Media: &storepb.MediaStep{Body: &storepb.MediaStep_Hold{Hold: &storepb.MessageHold{Sent: sent}}}}}
	}
	copied := func(sent uint64, media ...string) *storepb.Step {
		return &storepb.Step{KeepUntil: 1, Body: &storepb.Step_Copy{Copy: &storepb.Message{Time: sent << 16, Media: media}}}
	}
	q := OutboxQuery{Ask: &nodepb.Ask{Body: &nodepb.Ask_CheckHolds{CheckHolds: &nodepb.CheckHolds{Before: 10}}}}
	for step, waits := range map[*storepb.Step]bool{hold(9): true, hold(10): false, copied(9, "a"): true, copied(10, "a"): false, copied(9): false} {
		if got, err := q.Run(outboxOf{step: step}); err != nil || (got.(*nodepb.Answer).GetFault() != nil) != waits {
			t.Errorf("%v: got %v, %v", step, got, err)
		}
	}
}
