package backup

import (
	"context"
	"io"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/shard"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// With history, the rows come from a second export, when the first has drained every outbox.
func TestHistoryIsExportedAfterADrain(t *testing.T) {
	for history, want := range map[int64]int{0: 1, 1: 2} {
		c, exports := newFakeCluster(t), 0
		v, err := control.ViewOf(&controlpb.View{Version: 1, Cluster: "cluster", Groups: []*controlpb.Placement{{}}, Settings: &controlpb.Settings{History: history}})
		must(t, err)
		v.Shards, v.Members = 1, c.view.Members[:1]
		c.view = *v
		s := &Service{ctx: t.Context(), cfg: Config{Node: "0", Cluster: c, NewLister: func() FileLister { return nil }}}
		s.cfg.Export = func(ctx context.Context) (map[uint32]shard.Snapshot, error) {
			exports++
			return c.export(ctx)
		}
		if must(t, s.take(t.Context(), io.Discard)); exports != want {
			t.Errorf("history %d: %d exports", history, exports)
		}
	}
}
