package scenario

import (
	"context"
	"slices"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/report"
)

// crashPhaseMost lets a third of the most sessions return at 800 a second.
const crashPhaseMost = 3 * browsersTimeout

// measureCrash kills the last node during the traffic, which goes on until that node's clients are back.
func (b *Browsers) measureCrash(ctx context.Context, w *World, r *report.Result) error {
	if !b.KillOne {
		return nil
	}
	w.env.unobserved = "a node was killed"
	defer func() { w.env.unobserved = "" }()

	nodes := w.env.Node.All()
	last := len(nodes) - 1
	s := b.traffic("crash", flowsOfAll)
	s.Overload, s.During, s.Most = true, b.Rest, crashPhaseMost
	s.Warmed = w.env.Node.AwaitHealthy
	s.Begin = func(ctx context.Context) error {
		if _, err := w.fleet.All(ctx, load.Order{ExpectCrash: &last}); err != nil {
			return err
		}
		w.env.timeline.markStop(nodes[last])
		if err := nodes[last].Kill(); err != nil {
			return err
		}
		w.env.Printf("%s was killed", nodes[last].Name())
		return w.cutInBatches(ctx, load.Cut{Span: load.Span{To: b.Sessions}, Crashed: true})
	}
	s.Until = func(ctx context.Context) (bool, error) {
		st, err := w.status(ctx)
		return allAreLive(st), err
	}
	p, err := w.Measure(ctx, s)
	if err != nil {
		return err
	}
	r.Phases = append(r.Phases, p)

	if _, err := w.wait(ctx, "return", browsersTimeout, allAreLive); err != nil {
		return err
	}
	replies, err := w.fleet.All(ctx, load.Order{EndCrash: true})
	if err != nil {
		return err
	}
	r.Crash = crashFigures(replies[0].Crash) // browsers has one worker

	// The next step reads the metrics of all nodes.
	w.env.timeline.enter(w, "recovery", false)
	if err := nodes[last].Start(ctx); err != nil {
		return err
	}
	return nodes[last].AwaitHealthy(ctx)
}

func crashFigures(c *load.CrashReport) report.Crash {
	f := report.Crash{Clients: float64(len(c.Away)), OthersWorstP99Ms: latency.Millis(c.OthersWorstP99)}
	if n := len(c.Away); n > 0 {
		survivors := len(c.ReturnedTo) - 1
		f.MedianAwaySeconds, f.LongestAwaySeconds = c.Away[n/2].Seconds(), c.Away[n-1].Seconds()
		f.MostShares = float64(slices.Max(c.ReturnedTo)*survivors) / f.Clients
	}
	return f
}
