package group

import (
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/feature"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Clients have seen epochs that a backup lacks, and a restore may undo a change of any member's devices.
func TestEpochsDoNotRepeatAfterARestore(t *testing.T) {
	g := &group{row: &storepb.GroupRow{Epoch: 5, EncryptedAt: 2}}
	for _, era := range []actor.Era{actor.FirstEra, actor.FirstEra + 1} {
		restored := g.epoch(era)
		if restored <= era.Floor() || g.memberEpoch(&storepb.GroupMemberRow{Epoch: 3}, era) != restored {
			t.Errorf("era %d begins with epoch %d", era, restored)
		}
		s := step{group: g, output: core.Output{ID: "g_1", Ctx: actor.Context{Level: feature.Newest, Era: era}}}
		if next := s.raiseEpoch(); next != restored+1 {
			t.Errorf("epoch %d follows %d", next, restored)
		}
	}
}
