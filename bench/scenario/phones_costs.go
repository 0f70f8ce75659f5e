package scenario

import (
	"context"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
)

const (
	// pushGap is the mean time between two messages to an offline user. A user gets at most one
	// notification in 10 s, so most messages then cause one.
	pushGap = 30 * time.Second
	// Pings are sent often enough to stand out from the server's other work, and each device stays far below its limits.
	heartbeatsMost, heartbeatGap = 1000, time.Second / 2
)

// measureCosts runs each kind of work alone, and sets its CPU against that of the same users at
// rest. The phases get lighter, so that what one leaves to a checkpoint weighs least.
func (p *Phones) measureCosts(ctx context.Context, w *phoneWorld, r *report.Result, traffic report.Phase) (err error) {
	if traffic.ServerUnknown != "" {
		r.Note("the CPU costs of a reconnect, a push and a heartbeat were not measured, because server metrics are missing")
		return nil
	}
	visits := p.visits(p.Rate)
	toOffline := min(visits, float64(w.withChats-p.Users)/pushGap.Seconds())
	phases := report.CostPhases{Traffic: traffic}
	for _, step := range []struct {
		name  string
		drive load.Drive
		into  *report.Phase
	}{
		{"only stored", load.Drive{Rate: toOffline, ToOffline: true, NoPush: true}, &phases.Stored},
		{"only pushed", load.Drive{Rate: toOffline, ToOffline: true}, &phases.Pushed},
		{"only visits", load.Drive{Visits: visits}, &phases.Visits},
		{"only heartbeats", load.Drive{Heartbeats: min(heartbeatsMost, float64(p.Users)/heartbeatGap.Seconds())}, &phases.Heartbeats},
		{"at rest", load.Drive{}, &phases.Rest},
	} {
		if step.drive.ToOffline && !w.hasPushTargets {
			continue
		}
		unsettled := step.into != &phases.Pushed // the offline users fetch after the last message
		if *step.into, err = p.measure(ctx, w, r, PhaseSpec{Name: step.name, Drive: step.drive, Unsettled: unsettled}); err != nil {
			return err
		}
	}
	r.SetCosts(phases)
	return nil
}
