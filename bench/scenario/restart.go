package scenario

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// measureRestart continues the traffic of a quiet phase for as long as it takes to restart every node.
func (p *Phones) measureRestart(ctx context.Context, w *phoneWorld, r *report.Result, quiet report.Phase) (report.Phase, error) {
	chats := p.Chats[strings.LastIndex(p.Chats, ",")+1:]
	untimed := *p
	untimed.During = 0
	return w.whileRestarting(ctx, w.env.Node.All(), r, quiet, func(s PhaseSpec) (report.Phase, error) {
		s.Chats, s.Drive, s.Deliveries = chats, w.traffic(chats, p.Rate), quiet.OfferedDeliveries
		return untimed.measure(ctx, w, r, s)
	})
}

// whileRestarting has measure add traffic to a phase in which the nodes restart, and run it.
func (w *World) whileRestarting(
	ctx context.Context, nodes []*target.Node, r *report.Result, quiet report.Phase, measure func(PhaseSpec) (report.Phase, error),
) (report.Phase, error) {
	restarting, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()

	s := PhaseSpec{Name: report.RestartPhase, Overload: true, Most: math.MaxInt64}
	ended := make(chan error, 1)
	s.Warmed = func(context.Context) error {
		running.Go(func() { ended <- w.env.restartInTurn(restarting, nodes, &r.Restart) })
		return nil
	}
	s.Until = func(context.Context) (bool, error) {
		select {
		case err := <-ended:
			return true, err
		default:
			return false, nil
		}
	}

	phase, err := measure(s)
	if err != nil {
		return phase, err
	}

	r.Restart.WorstP99Ms = w.env.timeline.worstP99(report.RestartPhase)
	if quiet.DeliverMs != nil && phase.DeliverMs != nil {
		r.Restart.P50Ratio = phase.DeliverMs.P50 / quiet.DeliverMs.P50
	}
	return phase, nil
}

// restartInTurn stops and starts each of the nodes, as an operator does: the next one once the status is OK.
func (e *Env) restartInTurn(ctx context.Context, nodes []*target.Node, figures *report.Restart) error {
	if err := e.Node.AwaitHealthy(ctx); err != nil {
		return err
	}

	began := time.Now()
	var moved, stopSeconds float64
	for _, n := range nodes {
		held, _, err := e.connections(ctx, n)
		if err != nil {
			return err
		}
		e.timeline.markStop(n)
		took, err := restart(ctx, n)
		if err != nil {
			return fmt.Errorf("restart of %s: %w", n.Name(), err)
		}
		_, shares, err := e.connections(ctx, n)
		if err != nil {
			return err
		}

		e.Printf("%s has restarted; it took %.1f s to stop with %.0f connections", n.Name(), took.Seconds(), held)
		moved, stopSeconds = moved+held, stopSeconds+took.Seconds()
		figures.MostShares = max(figures.MostShares, shares)
	}
	figures.Seconds, figures.MovedPerSecond = time.Since(began).Seconds(), moved/stopSeconds
	return nil
}

// restart returns how long the node took to stop.
func restart(ctx context.Context, n *target.Node) (time.Duration, error) {
	began := time.Now()
	if err := n.Terminate(ctx); err != nil {
		return 0, err
	}
	took := time.Since(began)

	if err := n.Start(ctx); err != nil {
		return 0, err
	}
	return took, n.AwaitHealthy(ctx)
}

// connections returns those of one node, and those of the fullest node over the mean of all.
func (e *Env) connections(ctx context.Context, of *target.Node) (held, shares float64, err error) {
	nodes := e.Node.All()
	var most, sum float64
	for _, n := range nodes {
		m, err := n.Admin.Metrics(ctx)
		if err != nil {
			return 0, 0, err
		}
		if n == of {
			held = m[metricConnections]
		}
		most, sum = max(most, m[metricConnections]), sum+m[metricConnections]
	}
	return held, most * float64(len(nodes)) / cmp.Or(sum, 1), nil
}
