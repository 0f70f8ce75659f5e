package node

import (
	"context"
	"errors"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/internal/clock"
	"github.com/rookery-im/rookery/internal/limits"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// misledSlack is added to the stored time, so that it is written once in that long.
const misledSlack = 24 * time.Hour

// misledClients implements rules.Cluster with a time in the cluster's settings.
// moderation/rules/older_sdks.go says when it can be deleted.
type misledClients struct {
	clock   *clock.Clock
	cluster *agent.Client
	live    *live
}

func (m misledClients) until() uint64 { return m.live.Load().stored.GetMisledUntil() }

func (m misledClients) Misled() bool {
	until := m.until()
	return until != 0 && m.clock.ExpiryMillis() < until
}

func (m misledClients) NoteMisled(ctx context.Context) error {
	needed := m.clock.LatestMillis() + millis(limits.MisledFor)
	if m.until() >= needed {
		return nil
	}
	_, err := m.cluster.ChangeSettings(ctx, func(next *controlpb.Settings) error {
		if next.GetMisledUntil() >= needed {
			return errNothingNew
		}
		next.MisledUntil = needed + millis(misledSlack)
		return nil
	})
	if errors.Is(err, errNothingNew) {
		return nil
	}
	return err
}

var errNothingNew = errors.New("the cluster has this already")

func millis(d time.Duration) uint64 { return uint64(d.Milliseconds()) }
