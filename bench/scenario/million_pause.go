package scenario

import (
	"context"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/load"
)

const (
	// settledFor is how long no session may connect or reattach before the cluster counts as recovered.
	settledFor    = 3 * time.Second
	metricResumed = "rookery_sessions_resumed_total"
)

// pause stops the first data node for a while, and waits until the cluster has recovered. There
// is no limit on how many clients try to return at once.
func (m *millionRun) pause(ctx context.Context) error {
	w, fleet := m.world, m.world.fleet[:len(m.sizes)]
	replies, err := fleet.All(ctx, load.Order{Connect: &load.Connect{AtOnce: stepMost}})
	if err != nil {
		return err
	}
	before := load.Sum(replies)
	if err := w.env.Node.Pause(ctx, m.Pause); err != nil {
		return err
	}
	resumed := time.Now()
	for changed, events := resumed, -1.0; time.Since(m.began) < m.Within; {
		status, err := fleet.Status(ctx)
		if err != nil {
			return err
		}
		now, err := w.sample(ctx)
		if err != nil {
			return err
		}
		dials, reattached := status.Dials-before.Dials, now.metrics[metricResumed]
		if n := float64(dials) + reattached; n != events || status.Live < status.Wanted {
			changed, events = time.Now(), n
		}
		if time.Since(changed) >= settledFor {
			m.returned, m.result.RecoverSeconds = status.Lost-before.Lost, changed.Sub(resumed).Seconds()
			m.result.Note("the pause caused %d connection attempts and %.0f reattachments", dials, reattached)
			return nil
		}
		m.progress(status.Live, fmt.Sprintf("sessions after %d connection attempts and %.0f reattachments", dials, reattached))
		if err := pass(ctx, settledFor); err != nil {
			return err
		}
	}
	return fmt.Errorf("the cluster had not recovered %.0f s after the pause, at the end of --within", time.Since(resumed).Seconds())
}
