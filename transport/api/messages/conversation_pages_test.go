package messages

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// The kept lists are bounded, and those that have expired make room.
func TestKeptListsAreBounded(t *testing.T) {
	now := time.Unix(0, 0)
	env := &rest.Env{Now: func() time.Time { return now }, Level: func() feature.Level { return feature.Newest }}
	kept, all := &keptLists{byCaller: map[rest.Caller]*sortedList{}}, make([]*nodepb.ConversationSummary, limits.Conversations)
	list := func(device uint32) {
		kept.replace(&rest.Call{Env: env, Caller: rest.Caller{User: "alice", Device: device}}, &sortedList{all: all, expires: now.Add(limits.ListKept)})
	}

	const fit = limits.ConversationsKept / limits.Conversations
	for device := range uint32(2 * fit) {
		list(device)
	}
	if len(kept.byCaller) != fit {
		t.Errorf("%d lists are kept, want %d", len(kept.byCaller), fit)
	}

	now = now.Add(limits.ListKept + 1)
	if list(100); len(kept.byCaller) != 1 {
		t.Errorf("%d lists are kept after the others' time, want 1", len(kept.byCaller))
	}
}
