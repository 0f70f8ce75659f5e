// Package retention decides when a node may delete by age.
//
// [History] keeps the cluster's setting history. The data nodes' own values can only lengthen it, and only an
// operator who confirms the loss can shorten it. [Time] keeps the cluster's stored time, by which all data ages, and tells the
// operator of a gap or of clocks that disagree. While the settings or the clock are in doubt, nothing grows too old.
// The settings are in doubt until a majority of the meta group's replicas, which a node asks every 10 s, has no newer ones.
//
// A message that is too old is hidden at once, and deleted a hundredth of history later, an hour at most.
package retention

import (
	"context"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// storeTimeout bounds one attempt to change the cluster's settings.
const storeTimeout = 5 * time.Second

// Cluster is what this package needs of the meta group. See agent.Client.
type Cluster interface {
	View() *control.View
	ChangeSettings(ctx context.Context, change func(next *controlpb.Settings) error) (pending []uint16, err error)
	Witnesses(ctx context.Context) []agent.Witness
	AllSaved(ctx context.Context, version uint64) bool
}
