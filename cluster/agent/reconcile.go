package agent

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/status"
)

// reconciler runs on the leader of the meta group. It marks members as lost when
// they have been down too long, and removes leaving members once they hold no
// replicas. It ignores failed proposals, because the next run repeats them.
type reconciler struct {
	agent     *Agent
	downSince map[uint16]time.Time // as observed during this leadership
	lastRun   time.Time
	gathering bool // reports are being collected
}

// run is called about once a second while this node leads the meta group.
func (r *reconciler) run(now time.Time) {
	a := r.agent
	if now.Sub(r.lastRun) > 3*heartbeatEvery {
		clear(r.downSince) // members may have been up while this node was not watching
	}
	r.lastRun = now
	v := a.View()
	if v == nil {
		return // the cluster is being created
	}
	if a.gossip != nil && a.cfg.ReplaceAfter > 0 {
		for _, number := range r.overdue(now, v, a.alive(), a.cfg.ReplaceAfter) {
			a.log.Warn("member is down too long; marking it as lost. Its replicas move if three other data nodes are up", "number", number, "timeout", a.cfg.ReplaceAfter)
			a.meta.MarkLost(number, func(error) {})
		}
	}
	r.completeRemovals(v)
}

// overdue returns the ready members that have been down for at least timeout.
func (r *reconciler) overdue(now time.Time, v *control.View, alive map[string]bool, timeout time.Duration) (numbers []uint16) {
	for _, m := range v.Members {
		if alive[m.Node] || m.State != control.Ready {
			delete(r.downSince, m.Number)
			continue
		}
		since, known := r.downSince[m.Number]
		if !known {
			r.downSince[m.Number] = now
			continue
		}
		if now.Sub(since) >= timeout {
			numbers = append(numbers, m.Number)
		}
	}
	return numbers
}

// completeRemovals removes the leaving members that hold no replicas.
func (r *reconciler) completeRemovals(v *control.View) {
	leaving := func(m control.Member) bool { return m.State == control.Leaving }
	if r.gathering || !slices.ContainsFunc(v.Members, leaving) {
		return
	}
	r.gathering = true
	a := r.agent
	a.gatherReports(func(reports status.Reports) {
		r.gathering = false
		v := a.View()
		for _, m := range v.Members {
			if leaving(m) && a.leadsMeta() && reports.HoldsNothing(v, m.Node) {
				a.meta.Remove(m.Number, func(error) {})
			}
		}
	})
}
